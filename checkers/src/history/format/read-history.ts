import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Mark, Operations } from '../../history.ts';
import { TableBuilder } from '../builder.ts';
import { add } from '../tabulate.ts';
import { decodeText } from './decode-text.ts';
import { readEdn, type Position } from './edn.ts';
import { Clients } from './clients.ts';
import { type PlacedEvent, JepsenTranslator, KeyedValues, type JepsenMap } from './jepsen.ts';
import { eachJsonValue } from './json-values.ts';
import { lineOfEvent, readJsonl, type ReadHistory } from './jsonl.ts';
import { MalformedHistory } from './malformed.ts';
import { loggedAt, readJepsenLines, type ParsedEvents } from './jepsen-lines.ts';
import { beginningOf, blocksOf, lengthOf, TEXT_BYTES_MAX, wholeOf, type Source } from './source.ts';
import { FORMAT_SEMANTICS, type Semantics } from './semantics.ts';
import { readPorcupine } from './porcupine.ts';
import { readNeutral } from './neutral.ts';
import { addMissingCalls } from './missing-calls.ts';
import { inOrder } from './event-order.ts';
import { RunClock } from './run-clock.ts';

export type Format = keyof typeof FORMAT_SEMANTICS;

export interface ReadOptions extends Partial<Semantics> {
  /** Default: detected from the beginning of the file. */
  readonly format?: Format;
  /** The name of the file in error messages. */
  readonly file?: string;
  /**
   * Whether values in Jepsen's events are pairs of a key and a value. Default: detected, from reads and other
   * operations without input that are invoked with `[key nil]`.
   */
  readonly keyed?: boolean;
  /** The initial value of registers. It is read as `null`, like nil. Default: nil. */
  readonly initial?: unknown;
}

/**
 * Reads a history in any of these formats:
 *
 * - `jsonl`: the format of this package, one event a line;
 * - `edn`: the maps of Jepsen and Knossos, one after another or in a vector;
 * - `jepsen-json`: the same maps in a JSON array;
 * - `jepsen-text`: lines of Jepsen's `history.txt` or of its current logs, among any other lines;
 * - `jepsen-log`: lines of the old `jepsen.util` logger, among any other lines;
 * - `porcupine-kv`: maps with `get`, `put` and `append`, as in Porcupine's test data;
 * - `porcupine-json`: Porcupine's operations as Go prints them, also those of etcd's robustness tests;
 * - `neutral`: one operation a line, with the positions of its call and return.
 *
 * Throws a {@link MalformedHistory} that names the position. Linear.
 */
export function readHistory<Ops extends Operations = Operations>(
  source: Source,
  options: ReadOptions = {},
): ReadHistory<Ops> & { readonly format: Format } {
  const format = options.format ?? detectFormat(source, options.file);
  const file = options.file ?? 'history';
  // Read in pieces, because the file may be longer than the longest possible string.
  if (format === 'jsonl') return { ...readJsonl<Ops>(source, file), format };
  if (format === 'neutral') return { ...readNeutral<Ops>(source, file), format };
  if (format === 'porcupine-json') return { ...readPorcupine<Ops>(source, file), format };
  const whole = (): string => decodeText(wholeOf(source, file), file);
  const semantics = { ...FORMAT_SEMANTICS[format], ...dropUndefined(options) };
  const parse = (text: string): ParsedEvents => readEvents(text, file, format);
  const inLines = tryLines(source, () => readJepsenLines<Ops>(source, file, format, semantics, parse));
  return { ...(inLines ?? translate<Ops>(parse(whole()), semantics, file)), format };
}

/** The events of a file in any of Jepsen's notations. */
function readEvents(text: string, file: string, format: Format): ParsedEvents {
  if (format === 'jepsen-text' || format === 'jepsen-log')
    return { events: readLogEvents(text, file, format) };
  if (format !== 'jepsen-json') return readEdnEvents(text, file);
  const events: PlacedEvent[] = [];
  const torn = eachJsonValue(text, file, ({ value, ...at }) =>
    events.push({ map: asMap(value, () => ({ file, ...at })), position: () => at }),
  );
  return { events, ...(torn && { torn }) };
}

/** The result of a reader that reads line by line. `undefined` if it fails, and the whole file may show why. */
function tryLines<T>(source: Source, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedHistory && lengthOf(source) <= TEXT_BYTES_MAX) return undefined;
    throw error;
  }
}

/**
 * The position in the file of the event with this index in the history. Reads the file again, so that the
 * positions of all events need not be kept for the rare error message.
 */
export function positionOfEvent(
  source: Source,
  index: number,
  options: ReadOptions & { readonly format: Format },
): Position {
  const { format, file = 'history' } = options;
  if (format === 'jsonl') return { line: lineOfEvent(source, index, file), column: 1 };
  if (format === 'neutral') return positionOfLine(source, index);
  // Its events are sorted.
  if (format === 'porcupine-json') return { line: 1, column: 1 };
  const text = decodeText(wholeOf(source, file), file);
  const { events, indexes } = placeEvents(readEvents(text, file, format).events, file);
  return events[indexes?.indexOf(index) ?? index]?.position() ?? { line: 1, column: 1 };
}

/** The line of the operation that was called or returned at this position. */
function positionOfLine(source: Source, index: number): Position {
  const isEvent = new RegExp(`"[ie]"\\s*:\\s*${index}\\s*[,}]`);
  let before = 0;
  for (const { bytes, length } of blocksOf(source)) {
    const lines = decodeText(bytes.subarray(0, length)).split('\n');
    const line = lines.findIndex((content) => isEvent.test(content));
    if (line >= 0) return { line: before + line + 1, column: 1 };
    before += lines.length - 1;
  }
  return { line: 1, column: 1 };
}

/** Detects the format from the content of a file. The name of the file does not matter. */
export function detectFormat(source: Source, file?: string): Format {
  const beginning = decodeText(beginningOf(source, 4096));
  if (
    /^\s*\[?\s*\{\s*"/.test(beginning) &&
    /"ClientI[dD]"\s*:/.test(beginning) &&
    /"(Input|Kind)"\s*:/.test(beginning)
  )
    return 'porcupine-json';
  if (/^\s*\{\s*"[^"]*"\s*:/.test(beginning)) {
    // Some programs print each value on several lines.
    if (/^\s*\{[^}]*\n/.test(beginning)) return 'jepsen-json';
    return /"i"\s*:/.test(beginning) && /"e"\s*:/.test(beginning) ? 'neutral' : 'jsonl';
  }
  if (/^\s*\[\s*(\{\s*"|\]?\s*$)/.test(beginning)) return 'jepsen-json';
  if (/jepsen\.util - /.test(beginning)) return 'jepsen-log';
  if (/:f :(get|put|append)\b/.test(beginning) && /:key /.test(beginning)) return 'porcupine-kv';
  // A log may begin with any character that does not begin a map or a vector.
  if (/^\s*[^\s{[(;#]/.test(beginning))
    for (const { bytes, length } of blocksOf(source))
      if (/\t:(?:invoke|ok|fail|info)\t:/.test(decodeText(bytes.subarray(0, length), file)))
        return 'jepsen-text';
  return 'edn';
}

function translate<Ops extends Operations>(
  { events: recorded, torn }: ParsedEvents,
  semantics: Semantics & Pick<ReadOptions, 'keyed' | 'initial'>,
  file: string,
): ReadHistory<Ops> {
  const clients = new Clients();
  const values = new KeyedValues();
  for (const { map } of recorded) values.add(map);
  const keyed = semantics.keyed ?? values.arePairs;
  const translator = new JepsenTranslator({ ...semantics, keyed }, clients);
  const builder = new TableBuilder<Ops>();
  const marks: Mark[] = [];
  const { events, indexes, countedIn } = placeEvents(recorded, file);
  for (const [i, { map, position }] of events.entries()) {
    const event = translator.translate(
      map,
      indexes?.[i] ?? i,
      (expected, field) => new MalformedHistory({ file, ...position() }, expected, printJson(map[field])),
    );
    if (event.type === 'mark') marks.push(event);
    else {
      const problem = add(builder, event as HistoryEvent<Ops>);
      if (problem !== undefined)
        throw new MalformedHistory(
          { file, ...position() },
          `an event that can come next (${clients.withNames(problem)})`,
        );
    }
  }
  return { ...clients.finish(builder.finish()), marks, countedIn, ...(torn && { torn }) };
}

/**
 * The events in order, with their positions in the history: the file's own `:index`, or else the lines, if they increase.
 * Otherwise events are counted from 0.
 */
function placeEvents(
  recorded: readonly PlacedEvent[],
  file: string,
): {
  readonly events: readonly PlacedEvent[];
  readonly indexes?: readonly number[];
  readonly countedIn: 'events' | 'lines';
} {
  const clock = new RunClock();
  const { events: ordered, by } = inOrder(
    recorded,
    ({ map, logged }) => ({
      index: map['index'],
      time: logged ?? clock.read(map['time']),
      process: map['process'],
      isCall: map['type'] === 'invoke',
    }),
    ({ position }, expected, found) => new MalformedHistory({ file, ...position() }, expected, found),
  );
  const events = addMissingCalls(ordered);
  if (events !== ordered || by === 'time') return { events, countedIn: 'events' };
  const indexes = events.map(({ map, line }) => (by === 'index' ? map['index'] : line) as number);
  return by === 'index' || indexes.every((line, i) => line > (indexes[i - 1] ?? 0))
    ? { events, indexes, countedIn: by === 'index' ? 'events' : 'lines' }
    : { events, countedIn: 'events' };
}

/**
 * The events of an EDN file: top-level maps, or the maps in one vector. The complete maps of an incomplete
 * vector are included.
 */
function readEdnEvents(text: string, file: string): ParsedEvents {
  const { forms, torn, discards = 0 } = readEdn(text, file);
  const partial = torn && Array.isArray(torn.value) ? [torn] : [];
  const events = [...forms, ...partial].flatMap(({ value, elementPositions: elements, line, column }) =>
    (Array.isArray(value) && !isRow(value) ? (value as unknown[]) : [value]).map((map, i) => {
      const at = elements?.[i] ?? { line, column };
      return { map: asMap(map, () => ({ file, ...at })), position: () => at, line: at.line };
    }),
  );
  return { events, discards, ...(torn && { torn: { line: torn.tear.line, bytes: text.length } }) };
}

/** Whether a value is an event in Knossos' old notation: `[3 :invoke :write 4]`. */
function isRow(
  value: unknown,
): value is readonly [process: unknown, type: string, f: string, value?: unknown] {
  return (
    Array.isArray(value) && /^(invoke|ok|fail|info)$/.test(String(value[1])) && typeof value[2] === 'string'
  );
}

function asMap(map: unknown, where: () => Position & { readonly file: string }): JepsenMap {
  if (isRow(map)) return { process: map[0], type: map[1], f: map[2], value: map[3] };
  if (typeof map === 'object' && map !== null && !Array.isArray(map)) return map as JepsenMap;
  throw new MalformedHistory(where(), 'a map with :process, :type and :f', printJson(map));
}

/**
 * The events of a log, such as `3 :invoke :write 4`, each after any prefix that a logger wrote. All other
 * lines are ignored.
 */
function readLogEvents(
  text: string,
  file: string,
  format: 'jepsen-text' | 'jepsen-log',
): readonly PlacedEvent[] {
  const events: PlacedEvent[] = [];
  const event =
    format === 'jepsen-log'
      ? /jepsen\.util - (\S+)\s+:(invoke|ok|fail|info)\s+:([\w-]+)\s*(.*)()$/
      : /(?:^|\s)(\S+)\t:(invoke|ok|fail|info)\t:([\w-]+)\t([^\t]*)\t?(.*)$/;
  for (const [i, content] of text.split(/\r?\n/).entries()) {
    const match = event.exec(content);
    if (!match) continue;
    const [, process, type, f, plain, reason] = match as unknown as readonly string[];
    const where = { line: i + 1, column: match.index + 1 };
    const logged = loggedAt(content.slice(0, match.index));
    const value = valueOf(plain, {
      file,
      line: i + 1,
      column: content.indexOf(plain) + 1,
    });
    // The old logger wrote the reason of a failure in place of the value.
    const hasReason = format === 'jepsen-log' && (type === 'fail' || type === 'info');
    const error = hasReason && typeof value === 'string' ? value : reason;
    events.push({
      map: {
        process: /^-?\d{1,9}$/.test(process) ? Number(process) : process,
        type,
        f,
        value: hasReason && error === value ? undefined : value,
        ...(error && { error }),
      },
      position: () => where,
      line: where.line,
      ...(logged !== undefined && { logged }),
    });
  }
  return events;
}

function valueOf(text: string, at: Position & { readonly file: string }): unknown {
  try {
    return readEdn(text, at.file).forms[0]?.value;
  } catch (error) {
    if (!(error instanceof MalformedHistory)) throw error;
    throw new MalformedHistory({ ...at, column: at.column + error.column - 1 }, error.expected, text);
  }
}

function dropUndefined<T extends object>(options: T): Partial<T> {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as Partial<T>;
}
