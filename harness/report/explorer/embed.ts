import { constants, deflateRawSync } from 'node:zlib';
import type { Anomaly, History } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import { leaves } from '../../record/leaves.ts';
import { mainPhase } from '../../record/main-phase.ts';
import { accusedKeys } from '../counterexample/accused-keys.ts';
import { asciiJson, html, trusted, type Html } from '../markup/html.ts';
import { nodeIntervals } from '../nodes/intervals.ts';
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
import type { Manifest } from './manifest.ts';
import { packContext } from './pack-context.ts';

/** Browsers open larger pages too slowly. */
export const MOST_OPERATIONS = 1_200_000;
const MOST_ANOMALIES = 50;
/** The most operations of an anomaly that are searched for its keys. */
const MOST_ACCUSED = 200;
/** The longest value, in characters. */
const LONGEST = 160;

/** A run, with or without a verdict. */
export type RecordedRun = Omit<RunFiles, 'result'> & Partial<Pick<RunFiles, 'result'>>;

/** The history as compressed `<template>` elements, which the explorer's script unpacks. */
export function embed(
  run: RecordedRun & { readonly history: History },
  faults: readonly RecordedFault[],
  seconds: number,
): Html {
  const { columns, words } = columnsOf(run.history, seconds);
  const times = [
    ...faults.flatMap(({ from, to = from }) => [from, to]),
    ...reportsOf(run.marks).map(({ at }) => at),
    ...anomaliesOf(run).flatMap(({ operations }) =>
      operations.map((id) => (run.history.callTime[id] as number) / 1e9),
    ),
  ];
  const context = packContext(run.plan.nodes, run.logs ?? [], run.messages ?? [], times, run.states);
  const manifest: Manifest = { ...manifestOf(run, faults, seconds, words), context: context.context };
  const encoded = Object.entries({ ...columns, ...context.messages }).map(([name, column]) =>
    template(name, encodeColumn(column)),
  );
  return html`<template name="manifest">${asciiJson(JSON.stringify(manifest))}</template
    >${encoded}${template('logs', JSON.stringify(context.logLines))}${template('states', JSON.stringify(context.states))}`;
}

/** An element with content as raw deflate data (RFC 1951), in Base64. */
function template(name: string, content: Uint8Array | string): Html {
  return html`<template name="${name}">${trusted(deflate(content).toString('base64'))}</template>`;
}

/**
 * In columns, only runs of equal bytes are replaced: that takes an eighth of the time, and the result is as short,
 * because other sequences hardly repeat.
 */
const deflate = (content: Uint8Array | string): Buffer =>
  deflateRawSync(content, typeof content === 'string' ? {} : { strategy: constants.Z_RLE });

/** The anomalies that refer to operations of this history. The one of the counterexample comes first. */
function anomaliesOf({ result, history }: RecordedRun & { readonly history: History }): readonly Anomaly[] {
  if (result === undefined) return [];
  const first = result.counterexample?.anomaly;
  const others = leaves(result.checks)
    .flatMap(({ anomalies }) => anomalies)
    .filter(({ kind, explanation }) => kind !== first?.kind || explanation !== first.explanation);
  return [...(first ? [first] : []), ...others]
    .filter(({ operations }) => operations.length > 0 && operations.every((id) => id < history.length))
    .slice(0, MOST_ANOMALIES);
}

function manifestOf(
  run: RecordedRun & { readonly history: History },
  faults: readonly RecordedFault[],
  seconds: number,
  words: readonly string[],
): Omit<Manifest, 'context'> {
  const { plan, history, marks } = run;
  return {
    length: history.length,
    seconds,
    mainUntil: Math.min(seconds, (mainPhase(marks)?.to ?? Infinity) / 1e9),
    clients: plan.clients,
    names: history.names.map((f) => formatName(f)),
    keys: history.keys.map((key) => formatKey(key)),
    nodes: history.nodes.map((node) => formatName(node)),
    errors: history.errors.map((error) => formatName(error, 200)),
    words,
    tokens: history.names.map(operationToken),
    faults: faults
      .filter(({ tookEffect }) => tookEffect)
      .map((fault) => ({
        what: formatFault(fault),
        token: faultToken(formatFault(fault)),
        from: fault.from,
        to: fault.to ?? seconds,
      })),
    nodeIntervals: nodeIntervals(marks, faults, seconds).map((interval) => ({
      ...interval,
      node: formatName(interval.node),
      label: formatName(interval.label),
    })),
    anomalies: anomaliesOf(run).map((anomaly) => ({
      kind: formatName(anomaly.kind, 80),
      explanation: escapeControls(summaryOf(anomaly)),
      operations: anomaly.operations,
      keys: accusedKeys(
        anomaly,
        anomaly.operations.slice(0, MOST_ACCUSED).map((id) => history.operation(id)),
      ),
    })),
    reports: reportsOf(marks)
      .slice(0, MOST_ANOMALIES)
      .map(({ at, explanation }) => ({ at, text: formatReport(explanation) })),
  };
}

/** A short explanation. For a cycle, the reason of each edge. */
function summaryOf({ cycle = [], summary, explanation }: Anomaly): string {
  const steps = cycle.map(({ reason }) => reason).join('; ');
  return steps === '' ? (summary ?? explanation) : `${steps}.`;
}

/** The history's columns, with times in microseconds, and every value that is not a number as an index into `words`. */
function columnsOf(
  history: History,
  seconds: number,
): { readonly columns: Numbers<OperationColumns>; readonly words: readonly string[] } {
  const dictionary = new Map<string, number>();
  const wordCode = (text: string): number => {
    const index = dictionary.get(text) ?? dictionary.size;
    dictionary.set(text, index);
    return WORD + index;
  };
  const { length, values, callTime, returnTime, process, f, outcome, key, node, error } = history;
  // Numbers are their own codes, also in the page.
  const input = history.input.slice();
  const second = new Int32Array(length).fill(NOTHING);
  for (const [row, code] of input.entries()) {
    if (code < WORD) continue;
    const value = values[code - WORD];
    const [first = wordCode(formatInput(value)), other = NOTHING] = pair(value);
    [input[row], second[row]] = [first, other];
  }
  const output = history.output.map((code) =>
    code < WORD ? code : wordCode(formatOutput(values[code - WORD])),
  );
  const microseconds = (nanoseconds: number): number =>
    Math.round(Math.min(nanoseconds, seconds * 1e9) / 1000);
  const start = callTime.map(microseconds);
  const end = returnTime.map((time, row) => Math.max(microseconds(time), start[row] as number));
  const columns = { start, end, process, f, outcome, key, node, error, input, output, second };
  return { columns, words: [...dictionary.keys()] };
}

/** `15`, or for a transaction `append x 1, read y`. */
function formatInput(input: unknown): string {
  const steps = microOperationsOf(input);
  return steps === undefined
    ? formatValue(input, LONGEST)
    : truncate(steps.map((step) => formatMicroOperation(step)).join(', '), LONGEST);
}

/** `15`, or for a transaction `y = [2]`. */
function formatOutput(output: unknown): string {
  return microOperationsOf(output) === undefined
    ? formatValue(output, LONGEST)
    : formatResponse({ f: 'txn', outcome: 'ok', output }, LONGEST);
}

/** The two numbers of a pair, if both can be stored as codes. Otherwise empty. */
function pair(content: unknown): readonly number[] {
  const isPair = Array.isArray(content) && content.length === 2;
  return isPair && content.every((part) => Number.isInteger(part) && Math.abs(part as number) < WORD)
    ? (content as number[])
    : [];
}
