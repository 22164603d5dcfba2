import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Mark, Operations } from '../../history.ts';
import { blocksOf, lengthOf, type Source } from './source.ts';
import { TableBuilder } from '../builder.ts';
import { add, type Tabulated } from '../tabulate.ts';
import { decodeText } from './decode-text.ts';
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
  const scanner = new LineScanner(builder);
  const context: LineContext = { clock: new RunClock(), clients, isNumbered: undefined };
  const order = new LineOrder();
  const marks: Mark[] = [];
  let torn: Torn | undefined;
  let line = 0;
  const isShort = visit !== undefined || lengthOf(source) < SHORT_BYTES;
  for (const block of blocksOf(source)) {
    const { bytes, length } = block;
    scanner.open(block);
    for (let start = 0; start < length;) {
      line++;
      const next = isShort ? 0 : scanner.scan(start);
      if (next > 0) {
        if (scanner.problem !== undefined) throw unexpectedEvent(scanner.problem, { file, line });
        context.isNumbered ??= true;
        start = next;
        if (line === SAMPLE) builder.expect((ROWS_PER_EVENT * line * lengthOf(source)) / next);
        continue;
      }
      const from = start;
      const newline = bytes.subarray(0, length).indexOf(0x0a, from);
      const end = newline < 0 ? length : newline;
      start = end + 1;
      const content = decodeText(bytes.subarray(from, end), file, line);
      if (content.trim() === '') continue;
      try {
        const event = parseEvent<Ops>(content, { file, line }, context);
        if (visit) visit(event, line);
        else if (event.type === 'mark') marks.push(event);
        else {
          const isPossible = context.isNumbered || order.add(momentOf(event, false));
          const problem = isPossible ? add(builder, event) : 'its time is earlier';
          if (problem !== undefined) throw unexpectedEvent(clients.withNames(problem), { file, line });
        }
      } catch (error) {
        // A proper prefix of a JSON object is not JSON, so a line that parses is complete.
        if (newline >= 0 || !(error instanceof MalformedHistory) || error.expected !== 'JSON') throw error;
        torn = { line, bytes: end - from };
      }
    }
  }
  return {
    ...clients.finish(builder.finish()),
    marks,
    ...(context.isNumbered === false && { countedIn: 'lines' as const }),
    ...(torn && { torn }),
    isDoubtful: order.isDoubtful,
  };
}

/** In a shorter file, every line is parsed as JSON: V8 takes longer to compile the scanner than it saves. */
const SHORT_BYTES = 2 ** 17;
/** The number of the line at which the length of the history is estimated. */
const SAMPLE = 1000;
/** Most operations have two events. Later events are longer, because their numbers are. */
const ROWS_PER_EVENT = 0.55;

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
    if (event[field] !== undefined && typeof event[field] !== 'string')
      event[field] = printJson(event[field]);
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
