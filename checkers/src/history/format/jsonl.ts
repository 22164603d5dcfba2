import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Mark, Operations } from '../../history.ts';
import type { Source } from './source.ts';
import { TableBuilder } from '../builder.ts';
import { add, type Tabulated } from '../tabulate.ts';
import { LineScanner } from './line-scanner.ts';
import { MalformedHistory } from './malformed.ts';
import { Clients } from './clients.ts';
import { inOrder, LineOrder, type Moment } from './event-order.ts';
import { describeMark } from './jepsen.ts';
import { RunClock } from './run-clock.ts';
import type { Torn } from './lines.ts';

export interface ReadHistory<Ops extends Operations = Operations> extends Tabulated<Ops> {
  readonly torn?: Torn;
  /** The names of clients whose process is no number in the file. */
  readonly clients?: ReadonlyMap<number, string>;
  /**
   * What the positions of events are: numbers of events, or lines of a file that does not number its events.
   * Default: events.
   */
  readonly countedIn?: 'events' | 'lines';
}

/**
 * Reads `history.jsonl`: one {@link HistoryEvent} or {@link Mark} a line. Other programs may omit the times, and the
 * index of every event.
 *
 * An incomplete last line is skipped and reported as `torn`. Lines in another order than their events are sorted: see
 * {@link inOrder}. Anything else that is not an event throws a {@link MalformedHistory}, which names the position and the
 * expected content. Linear.
 */
export function readJsonl<Ops extends Operations = Operations>(
  source: Source,
  file = 'history.jsonl',
): ReadHistory<Ops> {
  try {
    const { isDoubtful, ...read } = readLines<Ops>(source, file);
    return (isDoubtful && readSorted<Ops>(source, file)) || read;
  } catch (error) {
    const sorted = error instanceof MalformedHistory ? readSorted<Ops>(source, file) : undefined;
    if (sorted) return sorted;
    throw error;
  }
}

/** An event and its line, from 1. */
interface Row<Ops extends Operations> {
  readonly event: HistoryEvent<Ops> | Mark;
  readonly line: number;
}

/** Reads a file whose lines are in another order than their events. `undefined` if they are in order. */
function readSorted<Ops extends Operations>(source: Source, file: string): ReadHistory<Ops> | undefined {
  const { rows, isSorted, clients, torn } = rowsInOrder<Ops>(source, file);
  if (isSorted) return undefined;
  const builder = new TableBuilder<Ops>();
  const marks: Mark[] = [];
  for (const { event, line } of rows) {
    const problem = event.type === 'mark' ? void marks.push(event) : add(builder, event);
    if (problem !== undefined) throw unexpectedEvent(clients.withNames(problem), { file, line });
  }
  return { ...clients.finish(builder.finish()), marks, ...(torn && { torn }) };
}

/** The line of the event at this position of the history. */
export function lineOfEvent(source: Source, index: number, file: string): number {
  return rowsInOrder(source, file).rows.find(({ event }) => event.index === index)?.line ?? 1;
}

function rowsInOrder<Ops extends Operations>(source: Source, file: string) {
  const rows: Row<Ops>[] = [];
  const clients = new Clients();
  const { countedIn, torn } = readLines<Ops>(source, file, clients, (event, line) =>
    rows.push({ event, line }),
  );
  const { events, by } = inOrder(
    rows,
    ({ event }) => momentOf(event, countedIn === undefined),
    ({ line }, expected, found) => new MalformedHistory({ file, line, column: 1 }, expected, found),
  );
  return {
    rows:
      by === 'time' ? events.map(({ event, line }, index) => ({ event: { ...event, index }, line })) : events,
    isSorted: events === rows,
    clients,
    torn,
  };
}

function momentOf(
  {
    index,
    time,
    type,
    process,
  }: Pick<Mark, 'index' | 'time'> & { readonly type: string; readonly process?: number },
  isNumbered: boolean,
): Moment {
  return { index: isNumbered ? index : undefined, time, process, isCall: type === 'invoke' };
}

/** Reads the lines in the order of the file. With `visit`, the history remains empty. */
function readLines<Ops extends Operations>(
  source: Source,
  file: string,
  clients: Clients = new Clients(),
  visit?: (event: HistoryEvent<Ops> | Mark, line: number) => void,
): ReadHistory<Ops> & { readonly isDoubtful: boolean } {
  const builder = new TableBuilder<Ops>();
  const lines = new LineScanner(source, file, 'json', FIELDS, visit ? undefined : builder.encoder);
  const context: LineContext = { clock: new RunClock(), clients, isNumbered: undefined };
  const order = new LineOrder();
  const marks: Mark[] = [];
  const torn = lines.eachLine(
    () => {
      const event = eventOf<Ops>(lines, context);
      if (event === undefined) return;
      if (visit) visit(event, lines.line);
      else if (event.type === 'mark') marks.push(event);
      else {
        const isPossible = context.isNumbered || order.add(momentOf(event, false));
        const problem = isPossible ? add(builder, event) : 'its time is earlier';
        if (problem !== undefined)
          throw unexpectedEvent(clients.withNames(problem), { file, line: lines.line });
        if (builder.hasSample) builder.expectMore(lines.scale);
      }
    },
    ({ expected }) => expected === 'JSON',
  );
  return {
    ...clients.finish(builder.finish()),
    marks,
    ...(context.isNumbered === false && { countedIn: 'lines' as const }),
    ...(torn && { torn }),
    isDoubtful: order.isDoubtful,
  };
}

const FIELDS: readonly string[] = ['index', 'time', 'process', 'type', 'f', 'key', 'value', 'node', 'error'];

function unexpectedEvent(
  problem: string,
  where: { readonly file: string; readonly line: number },
): MalformedHistory {
  return new MalformedHistory({ ...where, column: 1 }, `an event that can come next (${problem})`);
}

/** One line of `history.jsonl`, without its line break. */
export function printEvent(event: HistoryEvent | Mark): string {
  return printJson(event);
}

interface LineContext {
  readonly clock: RunClock;
  readonly clients: Clients;
  /** Whether events have an index of their own, as the first one has. Otherwise it is their line. */
  isNumbered: boolean | undefined;
}

const EVENT = 'an event, {"index":…,"type":…}';

/** The event in the current line, or `undefined` if it is empty. */
function eventOf<Ops extends Operations>(
  lines: LineScanner,
  context: LineContext,
): HistoryEvent<Ops> | Mark | undefined {
  if (!lines.scan() && !lines.parse(EVENT)) return undefined;
  const { values } = lines;
  const type = values[3];
  if (type !== 'invoke' && type !== 'ok' && type !== 'fail' && type !== 'info' && type !== 'mark')
    throw wrongField(lines, 'type', 'invoke, ok, fail, info or mark');
  context.isNumbered ??= values[0] !== undefined;
  const index = (context.isNumbered ? values[0] : lines.line) as number;
  if (!Number.isInteger(index)) throw wrongField(lines, 'index', 'a whole number');
  const time = context.clock.read(values[1]);
  if (values[1] !== undefined && !Number.isFinite(time))
    throw wrongField(lines, 'time', 'a number of nanoseconds');
  if (type === 'mark') return markOf(lines, index, time);
  if (values[2] === undefined) throw wrongField(lines, 'process', 'a number or a name');
  const f = values[4];
  if (typeof f !== 'string') throw wrongField(lines, 'f', 'a string');
  const process = context.clients.numberOf(values[2], type);
  if (process === undefined)
    return { index, time, type: 'mark', name: f, what: describeMark(f, lines.parse(EVENT)?.['value']) };
  const key = typeof values[5] === 'bigint' ? String(values[5]) : values[5];
  if (key !== undefined && typeof key !== 'string' && typeof key !== 'number')
    throw wrongField(lines, 'key', 'a string or a number');
  const event = {
    index,
    time,
    process,
    type,
    f,
    key,
    value: values[6],
    node: textOf(values[7]),
    error: textOf(values[8]),
  };
  return event as HistoryEvent<Ops>;
}

/** No verdict depends on nodes and errors, so they may be anything that another program writes. */
function textOf(value: unknown): string | undefined {
  if (value === undefined || value === null) return undefined;
  return typeof value === 'string' ? value : printJson(value);
}

function markOf(lines: LineScanner, index: number, time: number): Mark {
  const mark = lines.parse(EVENT) ?? {};
  const { name, what = '', nodes = [], ends = 0, details = {} } = mark;
  if (typeof name !== 'string') throw wrongField(lines, 'name', 'a string');
  if (typeof what !== 'string') throw wrongField(lines, 'what', 'a string');
  if (!Array.isArray(nodes) || nodes.some((node) => typeof node !== 'string'))
    throw wrongField(lines, 'nodes', 'a list of strings');
  if (!Number.isInteger(ends)) throw wrongField(lines, 'ends', 'the index of a mark');
  if (typeof details !== 'object' || details === null) throw wrongField(lines, 'details', 'an object');
  return { ...mark, index, time, what } as Mark;
}

function wrongField(lines: LineScanner, field: string, expected: string): MalformedHistory {
  const text = lines.text();
  const at = Math.max(0, text.indexOf(`"${field}"`));
  return lines.error(`"${field}" to be ${expected}`, text.slice(at), at + 1);
}
