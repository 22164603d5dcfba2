import { constants, deflateRawSync } from 'node:zlib';
import type { Anomaly, History, Operation } from 'knossos-js';
import { annotationsNamed } from '../../record/annotations.ts';
import { isCallback } from '../../record/callback-process.ts';
import { decode } from 'knossos-js/authoring';
import { escapeControls } from 'knossos-js/results';
import { leaves } from '../../record/leaves.ts';
import { readOperations, rowIn } from '../../record/long/long-history.ts';
import type { Sample } from '../../record/long/sample.ts';
import { mainPhase } from '../../record/main-phase.ts';
import { accusedKeys } from '../counterexample/accused-keys.ts';
import { blamedIn } from '../counterexample/proof.ts';
import { html, render, trusted, type Html } from '../markup/html.ts';
import { nodeIntervals, type NodeInterval } from '../nodes/intervals.ts';
import { formatReport, reportsOf } from '../nodes/reports.ts';
import { faultToken, operationToken } from '../markup/palette.ts';
import type { RunFiles } from '../run-files.ts';
import { formatFault } from '../verdict-sentence.ts';
import type { RecordedFault } from '../../record/recorded-faults.ts';
import {
  formatResponse,
  truncate,
  formatKey,
  formatName,
  formatMicroOperation,
  microOperationsOf,
  formatValue,
} from '../format.ts';
import { encodeColumn } from './codec.ts';
import { NOTHING, WORD, type Numbers, type OperationColumns } from './columns.ts';
import type { Gap, Manifest } from './manifest.ts';
import { nearest, packContext, type Focus } from './pack-context.ts';
import { columnsOfTotals, totalsOf } from './totals.ts';
import { evenlySpaced, rowsOf, windowsOf } from './windows.ts';
import { lowerBound } from '../../support/lower-bound.ts';

/** The maximum number of operations in a page. Browsers take too long to open larger pages. */
const MOST_OPERATIONS = 1_200_000;
/** The same for a history that was checked in parts, whose operations must be read from its file again. */
const MOST_OF_LONG = 200_000;
const LEAST_OPERATIONS = 1000;
const SAMPLE_OPERATIONS = 20_000;
/** The fraction of the room that is filled if not all operations fit, since their size can only be estimated. */
const MARGIN = 0.9;
const LEAST_SHARE = 0.001;
const MOST_ANOMALIES = 50;
/** The page of a long history has the details around this many faults. With more, each would get too few to read. */
const MOST_FAULTS = 200;
/** The maximum number of intervals in which a node has a role other than the leader's. */
const MOST_ROLES = 10_000;
/** The maximum number of an anomaly's operations that are examined to determine which keys are involved. */
const MOST_ACCUSED = 200;
/** The maximum length of a displayed value, in characters. */
const LONGEST = 160;

/** The files of a run, which may not have a verdict yet. */
export type EmbeddableRun = Omit<RunFiles, 'result'> & Partial<Pick<RunFiles, 'result'>>;

type RunWithHistory = EmbeddableRun & { readonly history: Sample };

/**
 * Packs the history into compressed `<template>` elements, which the explorer's script unpacks. Returns the elements
 * and the number of operations in them. If the whole history does not fit in `mostBytes`, operations are kept only near
 * violations, near faults, and at the start and end of the run. The totals still cover all operations.
 */
export function embed(
  run: RunWithHistory,
  faults: readonly RecordedFault[],
  seconds: number,
  mostBytes: number,
): { readonly templates: Html; readonly operations: number } {
  const { callTime, returnTime, outcome, origin, weights } = run.history;
  const { long } = run;
  const { length } = long ?? run.history;
  const accused = anomaliesOf(run).flatMap(({ operations }) => operations);
  const shownFaults = long
    ? evenlySpaced(
        faults.filter(({ tookEffect }) => tookEffect),
        MOST_FAULTS,
      )
    : faults;
  const faultTimes = shownFaults.flatMap(({ from, to = from }) => [from, to]);
  const reportTimes = [
    ...reportsOf(run.annotations).map(({ at }) => at),
    ...annotationsNamed(run.annotations, 'crash').map(({ time, details }) => (details?.since ?? time) / 1e9),
  ];
  const idAt = (time: number): number => {
    const first = lowerBound(0, callTime.length - 1, (row) => (callTime[row] as number) < time * 1e9);
    return origin && long ? (origin[first] as number) : first;
  };
  const violations = [...accused, ...reportTimes.slice(0, MOST_ANOMALIES).map(idAt)];
  const others = [0, length - 1, ...faultTimes.map(idAt)];
  const limit = Math.min(length, long ? MOST_OF_LONG : MOST_OPERATIONS);
  const history = long ? readOperations(long, windowsOf(length, violations, others, limit)) : run.history;
  const timeOf = (id: number): number => (history.callTime[rowIn(history, id)] as number) / 1e9;
  const focus = { violations: [...reportTimes, ...accused.map(timeOf)], faults: faultTimes };
  const { context, ofNodes } = contextWithin(run, focus, mostBytes / 2);
  const intervals = intervalsNear(focus, nodeIntervals(run.annotations, faults, seconds));
  const room = mostBytes - bytesOf(ofNodes);
  let totals: Html | undefined;
  for (let most = Math.min(limit, likelyToFit(history, seconds, room)); ;) {
    const ids = rowsOf(windowsOf(length, violations, others, most));
    // Narrower windows around the violations leave more room for the others, which may then exceed what was read.
    const rows = long
      ? ids.map((id) => rowIn(history, id)).filter((row, i) => history.origin?.[row] === ids[i])
      : ids;
    const { columns, ...lists } = columnsOf(history, rows, seconds, (run.states?.length ?? 0) > 0);
    const manifest: Manifest = {
      ...manifestOf({ ...run, history }, rows, faults, seconds),
      ...lists,
      nodeIntervals: intervals,
      context,
    };
    if (rows.length < length)
      totals ??= templatesOf(
        columnsOfTotals(
          totalsOf(
            { start: callTime, end: returnTime, outcome, weights, duration: seconds * 1e6 },
            undefined,
            1000,
          ),
        ),
      );
    const own = html`${template('manifest', JSON.stringify(manifest))}${columns}${totals}`;
    const bytes = bytesOf(own);
    if (bytes <= room || most <= LEAST_OPERATIONS)
      return { templates: html`${own}${ofNodes}`, operations: rows.length };
    most = Math.max(LEAST_OPERATIONS, Math.floor((MARGIN * most * room) / bytes));
  }
}

/**
 * Estimates how many operations fit in `mostBytes`, by packing a sample from all parts of the history. This usually
 * saves packing a long history twice. The estimate ignores the dictionaries, so it tends to be too high.
 */
function likelyToFit(history: History, seconds: number, mostBytes: number): number {
  const { length } = history;
  if (length < 8 * SAMPLE_OPERATIONS) return length;
  const centres = [1, 3, 5, 7].map((eighths) => Math.floor((eighths * length) / 8));
  const rows = rowsOf(windowsOf(length, [], centres, SAMPLE_OPERATIONS));
  const fitting =
    (rows.length * mostBytes) / bytesOf(html`${columnsOf(history, rows, seconds, false).columns}`);
  return fitting >= length ? length : Math.max(LEAST_OPERATIONS, Math.floor(MARGIN * fitting));
}

/**
 * Packs the nodes' logs, messages and states. If they do not all fit in `mostBytes`, the ones closest to `focus` are
 * kept.
 */
function contextWithin(
  { plan, logs = [], messages = [], states = [] }: EmbeddableRun,
  focus: Focus,
  mostBytes: number,
): { readonly context: Manifest['context']; readonly ofNodes: Html } {
  for (let share = 1; ; share /= 2) {
    const packed = packContext(plan.nodes, logs, messages, focus, states, share);
    const ofNodes = html`${templatesOf(packed.messages)}${template('logs', JSON.stringify(packed.logLines))}${template('states', JSON.stringify(packed.states))}`;
    if (bytesOf(ofNodes) <= mostBytes || share < LEAST_SHARE) return { context: packed.context, ofNodes };
  }
}

/** Formats the intervals for the page. The leaders and the outages are shown throughout, however many there are. */
function intervalsNear(focus: Focus, all: readonly NodeInterval[]): NodeInterval[] {
  const others = all.filter(({ kind }) => kind === 'role');
  const shown = new Set(nearest(others, ({ from, to }) => [from, to], focus, MOST_ROLES));
  return all
    .filter((interval) => interval.kind !== 'role' || shown.has(interval))
    .map((interval) => ({
      ...interval,
      node: formatName(interval.node),
      label: formatName(interval.label),
      role: interval.role && formatName(interval.role),
    }));
}

const bytesOf = (content: Html): number => Buffer.byteLength(render(content));

function templatesOf<Table extends object>(columns: Numbers<Table>): Html {
  const named = Object.entries<ArrayLike<number>>(columns);
  return html`${named.map(([name, column]) => template(name, encodeColumn(column)))}`;
}

/**
 * Returns a `<template>` element that holds `content`, compressed with raw deflate (RFC 1951) and encoded in Base64.
 */
function template(name: string, content: Uint8Array | string): Html {
  return html`<template name="${name}">${trusted(deflate(content).toString('base64'))}</template>`;
}

/**
 * Compresses text or a column of numbers. For a column, run-length encoding takes an eighth of the time of full
 * compression. It compresses just as well, because a column has few repetitions other than runs of the same byte.
 */
const deflate = (content: Uint8Array | string): Buffer =>
  deflateRawSync(content, typeof content === 'string' ? {} : { strategy: constants.Z_RLE });

/** Returns the anomalies that refer to operations in this history, starting with the anomaly of the counterexample. */
function anomaliesOf({ result, history, long }: RunWithHistory): readonly Anomaly[] {
  if (result === undefined) return [];
  const first = result.counterexample?.anomaly;
  const others = leaves(result.checks)
    .flatMap(({ anomalies }) => anomalies)
    .filter(({ kind, explanation }) => kind !== first?.kind || explanation !== first.explanation);
  return [...(first ? [first] : []), ...others]
    .filter(
      ({ operations }) => operations.length > 0 && operations.every((id) => id < (long ?? history).length),
    )
    .slice(0, MOST_ANOMALIES);
}

function manifestOf(
  run: RunWithHistory,
  rows: Int32Array,
  faults: readonly RecordedFault[],
  seconds: number,
): Omit<Manifest, 'context' | 'nodeIntervals' | 'keys' | 'errors' | 'words' | 'keysOfWords' | 'nullCode'> {
  const { plan, history, annotations } = run;
  const rowOf = (id: number): number => rowIn({ origin: rows }, rowIn(history, id));
  const operationOf = (id: number): Operation => ({ ...history.operation(rowIn(history, id)), id });
  const blame = (anomaly: Anomaly): { impossible?: number } => {
    const id = blamedIn(anomaly, (one) => operationOf(one).returnTime);
    return id === undefined ? {} : { impossible: rowOf(id) };
  };
  return {
    length: rows.length,
    gaps: gapsOf(history, rows),
    hasSessions: hasSessions(history),
    ...(history.process.some((process) => isCallback({ process })) && { hasCallbacks: true }),
    seconds,
    mainUntil: Math.min(seconds, (mainPhase(annotations)?.to ?? Infinity) / 1e9),
    clients: plan.clients,
    names: history.names.map((f) => formatName(f)),
    nodes: history.nodes.map((node) => formatName(node)),
    tokens: history.names.map(operationToken),
    faults: faults
      .filter(({ tookEffect }) => tookEffect)
      .map((fault) => ({
        what: formatFault(fault),
        token: faultToken(fault),
        from: fault.from,
        to: fault.to ?? seconds,
      })),
    anomalies: anomaliesOf(run).map((anomaly) => ({
      kind: formatName(anomaly.kind, 80),
      explanation: escapeControls(summaryOf(anomaly)),
      operations: anomaly.operations.map(rowOf),
      ...blame(anomaly),
      arrows: (anomaly.chain ?? []).flatMap(({ operation, readFrom, missed }) =>
        [...readFrom, ...missed].map((write, i) => ({
          from: rowOf(write),
          to: rowOf(operation),
          isMissed: i >= readFrom.length,
        })),
      ),
      keys: accusedKeys(anomaly, anomaly.operations.slice(0, MOST_ACCUSED).map(operationOf)),
    })),
    reports: reportsOf(annotations)
      .slice(0, MOST_ANOMALIES)
      .map((report) => ({ at: report.at, text: formatReport(report) })),
  };
}

const hasSessions = ({ session, process }: History): boolean => session !== process;

function gapsOf({ callTime, origin }: History, rows: Int32Array): Gap[] {
  const microseconds = (id: number): number => Math.round((callTime[id] as number) / 1000);
  const gaps: Gap[] = [];
  for (let row = 1; row < rows.length; row++) {
    const [before, id] = [rows[row - 1] as number, rows[row] as number];
    const operations = (origin?.[id] ?? id) - (origin?.[before] ?? before) - 1;
    const from = microseconds(origin ? before : before + 1);
    if (operations > 0) gaps.push({ row, operations, from, to: microseconds(id) });
  }
  return gaps;
}

/** Returns a short explanation of an anomaly. For a cycle, it lists the reason for each edge. */
function summaryOf({ cycle = [], summary, explanation }: Anomaly): string {
  const steps = cycle.map(({ reason }) => reason).join('; ');
  return steps === '' ? (summary ?? explanation) : `${steps}.`;
}

/**
 * Converts the operations with the given history indices into the explorer's columns. Times become microseconds, and
 * non-numeric values become indices into `words`. Lookup tables such as `words` contain only the values that these
 * operations use. Each column is compressed before the next one is built, because the uncompressed columns together
 * would take more memory than the history.
 */
function columnsOf(
  history: History,
  rows: Int32Array,
  seconds: number,
  hasStates: boolean,
): { readonly columns: readonly Html[] } & Pick<
  Manifest,
  'keys' | 'errors' | 'words' | 'keysOfWords' | 'nullCode'
> {
  const dictionary = new Map<string | null, number>();
  const wordCode = (text: string | null): number => {
    const index = dictionary.get(text) ?? dictionary.size;
    dictionary.set(text, index);
    return WORD + index;
  };
  const { values, callTime, returnTime } = history;
  const keysOfWords: Record<number, readonly string[]> = {};
  // The history stores an input as a numeric code. A code below `WORD` is the input value itself, so it can be copied
  // into the page unchanged.
  const input = (id: number): number => {
    const code = history.input[id] as number;
    if (code < WORD) return code;
    const value = decode(code, values);
    const [first = wordCode(formatInput(value))] = pair(value);
    const steps = hasStates ? microOperationsOf(value) : undefined;
    if (steps) keysOfWords[first - WORD] = [...new Set(steps.map(([, key]) => formatKey(key as string)))];
    return first;
  };
  const output = (id: number): number => {
    const code = history.output[id] as number;
    if (code < WORD) return code;
    const value = decode(code, values);
    return wordCode(value === null ? null : formatOutput(history.names[history.f[id] as number], value));
  };
  const microseconds = (nanoseconds: number): number =>
    Math.round(Math.min(nanoseconds, seconds * 1e9) / 1000);
  const start = (id: number): number => microseconds(callTime[id] as number);
  const [key, keys] = withUsedEntries(history.key, history.keys);
  const [error, errors] = withUsedEntries(history.error, history.errors);
  const cells: Record<keyof OperationColumns, Cell> = {
    start,
    end: (id) => Math.max(microseconds(returnTime[id] as number), start(id)),
    process: (id) => history.process[id] as number,
    session: (id) => (hasSessions(history) ? (history.session[id] as number) : 0),
    f: (id) => history.f[id] as number,
    outcome: (id) => history.outcome[id] as number,
    key,
    node: (id) => history.node[id] as number,
    error,
    input,
    output,
    second: (id) => {
      const code = history.input[id] as number;
      return code < WORD ? NOTHING : (pair(decode(code, values))[1] ?? NOTHING);
    },
  };
  const numbers = new Float64Array(rows.length);
  const columns = Object.entries(cells).map(([name, cell]) => {
    for (let row = 0; row < rows.length; row++) numbers[row] = cell(rows[row] as number);
    return template(name, encodeColumn(numbers));
  });
  return {
    columns,
    keys: keys.map((each) => formatKey(each)),
    errors: errors.map((each) => formatName(each, 200)),
    words: [...dictionary.keys()].map((text) => text ?? formatValue(null)),
    nullCode: dictionary.has(null) ? wordCode(null) : undefined,
    keysOfWords,
  };
}

/** Returns a column's value for the operation with the given ID. */
type Cell = (id: number) => number;

/**
 * Given a list and a column of indices into it, removes the list elements that the column does not refer to. Returns a
 * function that reads the renumbered column, and the new list. The new list is filled on demand, as that function
 * encounters each element. The index −1 is left unchanged.
 */
function withUsedEntries<T>(column: Int32Array, list: readonly T[]): [Cell, T[]] {
  const indices = new Int32Array(list.length).fill(-1);
  const used: T[] = [];
  const cell = (id: number): number => {
    const index = column[id] as number;
    if (indices[index] === -1) indices[index] = used.push(list[index] as T) - 1;
    return indices[index] ?? -1;
  };
  return [cell, used];
}

/** Formats an input, such as `15`, or `append x 1, read y` for a transaction. */
function formatInput(input: unknown): string {
  const steps = microOperationsOf(input);
  return steps === undefined
    ? formatValue(input, LONGEST)
    : truncate(steps.map((step) => formatMicroOperation(step)).join(', '), LONGEST);
}

/** Formats an output, such as `15`, or `y = [2]` for a transaction or a watch. */
function formatOutput(f: string | undefined, output: unknown): string {
  return microOperationsOf(output) === undefined
    ? formatValue(output, LONGEST)
    : formatResponse({ f: f === 'watch' ? f : 'txn', outcome: 'ok', output }, LONGEST);
}

/** Returns the two numbers of a pair if both can be stored directly in a column, and an empty array otherwise. */
function pair(content: unknown): readonly number[] {
  const isPair = Array.isArray(content) && content.length === 2;
  return isPair && content.every(isOwnCode) ? (content as number[]) : NO_PAIR;
}

const isOwnCode = (part: unknown): boolean => Number.isInteger(part) && Math.abs(part as number) < WORD;
const NO_PAIR: readonly number[] = [];
