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
import { parseJsonAt, type Torn } from './lines.ts';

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
  let torn: Torn | undefined;
  try {
    while (lines.next()) {
      const { line } = lines;
      let event = lines.scan() ? scannedEvent<Ops>(lines.values, line, context) : undefined;
      if (event === undefined) {
        const content = lines.text();
        if (content.trim() === '') continue;
        event = parseEvent<Ops>(content, { file, line }, context);
      }
      if (visit) visit(event, line);
      else if (event.type === 'mark') marks.push(event);
      else {
        const isPossible = context.isNumbered || order.add(momentOf(event, false));
        const problem = isPossible ? add(builder, event) : 'its time is earlier';
        if (problem !== undefined) throw unexpectedEvent(clients.withNames(problem), { file, line });
        if (builder.hasSample) builder.expectMore(lines.scale);
      }
    }
  } catch (error) {
    if (!lines.isTornBy(error)) throw error;
    torn = { line: lines.line, bytes: lines.bytes };
  } finally {
    lines.close();
  }
  return {
    ...clients.finish(builder.finish()),
    marks,
    ...(context.isNumbered === false && { countedIn: 'lines' as const }),
    ...(torn && { torn }),
    isDoubtful: order.isDoubtful,
  };
}

const FIELDS: readonly string[] = ['index', 'time', 'process', 'type', 'f', 'key', 'value', 'node', 'error'];

/** The event of a client with the values of {@link FIELDS}. `undefined` if it is unusual: see {@link parseEvent}. */
function scannedEvent<Ops extends Operations>(
  values: readonly unknown[],
  line: number,
  { clock, clients, isNumbered }: LineContext,
): HistoryEvent<Ops> | Mark | undefined {
  const event = {
    index: isNumbered ? values[0] : line,
    time: clock.read(values[1]),
    process: values[2],
    type: values[3],
    f: values[4],
    key: values[5],
    value: values[6],
    node: values[7],
    error: values[8],
  };
  const { index, time, type, f, key, node, error } = event;
  const isUsual =
    isNumbered !== undefined &&
    Number.isInteger(index) &&
    (values[1] === undefined || Number.isFinite(time)) &&
    event.process !== undefined &&
    (type === 'invoke' || type === 'ok' || type === 'fail' || type === 'info') &&
    typeof f === 'string' &&
    (key === undefined || typeof key === 'number' || typeof key === 'string') &&
    (node === undefined || typeof node === 'string') &&
    (error === undefined || error === null || typeof error === 'string');
  if (!isUsual) return undefined;
  if (error === null) event.error = undefined;
  event.process = clients.numberOf(event.process, type);
  return event.process === undefined ? undefined : (event as HistoryEvent<Ops>);
}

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

const TYPES = new Set(['invoke', 'ok', 'fail', 'info', 'mark']);

interface LineContext {
  readonly clock: RunClock;
  readonly clients: Clients;
  /** Whether events have an index of their own, as the first one has. Otherwise it is their line. */
  isNumbered: boolean | undefined;
}

function parseEvent<Ops extends Operations>(
  content: string,
  where: { readonly file: string; readonly line: number },
  context: LineContext,
): HistoryEvent<Ops> | Mark {
  const value = parseJsonAt(content, where.file, where.line);
  const expect = (holds: boolean, field: string, what: string): void => {
    if (holds) return;
    const at = Math.max(0, content.indexOf(`"${field}"`));
    throw new MalformedHistory({ ...where, column: at + 1 }, what, content.slice(at));
  };
  expect(
    typeof value === 'object' && value !== null && !Array.isArray(value),
    '',
    'an event, {"index":…,"type":…}',
  );
  const event = value as Record<string, unknown>;
  expect(TYPES.has(event['type'] as string), 'type', '"type" to be invoke, ok, fail, info or mark');
  context.isNumbered ??= event['index'] !== undefined;
  if (!context.isNumbered) event['index'] = where.line;
  expect(Number.isInteger(event['index']), 'index', '"index" to be a whole number');
  const hasTime = event['time'] !== undefined;
  event['time'] = context.clock.read(event['time']);
  expect(!hasTime || Number.isFinite(event['time']), 'time', '"time" to be a number of nanoseconds');
  if (typeof event['key'] === 'bigint') event['key'] = String(event['key']);
  if (event['type'] === 'mark') {
    const { name, what = '', nodes = [], ends = 0, details = {} } = event;
    expect(typeof name === 'string', 'name', '"name" to be a string');
    expect(typeof what === 'string', 'what', '"what" to be a string');
    expect(
      Array.isArray(nodes) && nodes.every((node) => typeof node === 'string'),
      'nodes',
      '"nodes" to be a list of strings',
    );
    expect(Number.isInteger(ends), 'ends', '"ends" to be the index of a mark');
    expect(typeof details === 'object' && details !== null, 'details', '"details" to be an object');
    return { ...event, what } as Mark;
  }
  // No verdict depends on these, so they may be anything that another program writes.
  for (const field of ['node', 'error'])
    if (typeof event[field] !== 'string') event[field] = printJson(event[field] ?? undefined) || undefined;
  const { type, process, f, key } = event;
  expect(process !== undefined, 'process', '"process" to be a number or a name');
  expect(typeof f === 'string', 'f', '"f" to be a string');
  event['process'] = context.clients.numberOf(process, type);
  if (event['process'] === undefined) {
    const { index, time } = event as unknown as Mark;
    return { index, time, type: 'mark', name: f as string, what: describeMark(f as string, event['value']) };
  }
  expect(
    key === undefined || typeof key === 'string' || typeof key === 'number',
    'key',
    '"key" to be a string or a number',
  );
  return value as HistoryEvent<Ops>;
}
