import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Mark, Operations } from '../../history.ts';
import { TableBuilder } from '../builder.ts';
import { add } from '../tabulate.ts';
import type { ValueEncoder } from '../values.ts';
import { Clients } from './clients.ts';
import { isIndex, LineOrder } from './event-order.ts';
import {
  JepsenTranslator,
  KeyedValues,
  type JepsenMap,
  type JepsenOptions,
  type PlacedEvent,
} from './jepsen.ts';
import type { ReadHistory } from './jsonl.ts';
import { LineScanner } from './line-scanner.ts';
import type { Torn } from './lines.ts';
import type { MalformedHistory } from './malformed.ts';
import { RunClock } from './run-clock.ts';
import { hasShortLine, type Source } from './source.ts';

/** The events in a text, in any of Jepsen's notations. */
export interface ParsedEvents {
  readonly events: readonly PlacedEvent[];
  readonly torn?: Torn;
  /** The number of values after the text that `#_` discards. */
  readonly discards?: number;
}

/** The number of events by which it is guessed whether values have keys. */
const SAMPLE = 1000;

/**
 * Reads a history as Jepsen and Knossos write it: one event a line, in order, perhaps all in one list. The file is read in
 * pieces, so it may be longer than memory. `parse` is the parser of its format. Linear.
 *
 * Returns `undefined` for any other file, which must be parsed as a whole: an event may span several lines, and some events
 * can only be understood together with later ones. The position in a {@link MalformedHistory} may be wrong for that reason.
 */
export function readJepsenLines<Ops extends Operations>(
  source: Source,
  file: string,
  format: string,
  options: Omit<JepsenOptions, 'keyed'> & { readonly keyed?: boolean },
  parse: (text: string) => ParsedEvents,
): ReadHistory<Ops> | undefined {
  if (!hasShortLine(source)) return undefined;
  const open = (encoder?: ValueEncoder): LineScanner =>
    new LineScanner(source, file, format === 'jepsen-json' ? 'json' : 'edn', FIELDS, encoder);
  const values = new KeyedValues();
  let count = 0;
  eachEvent(open(), format, parse, (map) => (values.add(map), ++count < SAMPLE));
  const keyed = options.keyed ?? values.arePairs;

  const builder = new TableBuilder<Ops>();
  const [clients, order, clock] = [new Clients(), new LineOrder(), new RunClock()];
  const translator = new JepsenTranslator({ ...options, keyed }, clients);
  const marks: Mark[] = [];
  // The translator must see the steps of a transaction to replace an initial value in them.
  const lines = open(keyed || (options.initial ?? null) !== null ? undefined : builder.encoder);
  let current: JepsenMap = {};
  const errorAt = (expected: string, field: string): MalformedHistory =>
    lines.error(expected, printJson(current[field]));
  /** Whether events have an `:index`, as the first one has. Otherwise their positions are their lines, or are counted. */
  let isNumbered: boolean | undefined;
  const hasLines = format !== 'jepsen-json';
  let last = -1;
  const isRead = eachEvent(lines, format, parse, (map, logged) => {
    current = map;
    values.add(map);
    isNumbered ??= isIndex(map['index']);
    const index = isNumbered ? map['index'] : hasLines ? lines.line : last + 1;
    if (!isIndex(index) || index <= last) return false;
    last = index;
    if (!isNumbered) {
      const time = logged ?? clock.read(map['time']);
      if (!order.add({ index, time, process: map['process'], isCall: map['type'] === 'invoke' }))
        return false;
    }
    const event = translator.translate(map, index, errorAt);
    if (event.type === 'mark') marks.push(event);
    else if (add(builder, event as HistoryEvent<Ops>) !== undefined) return false;
    if (builder.hasSample) builder.expectMore(lines.scale);
    return true;
  });
  const history = builder.finish();
  if (!isRead || history.length === 0 || order.isDoubtful || keyed !== (options.keyed ?? values.arePairs))
    return undefined;
  return { ...clients.finish(history), marks, countedIn: isNumbered || !hasLines ? 'events' : 'lines' };
}

/** Those that {@link JepsenTranslator} reads. */
const FIELDS: readonly string[] = [
  'index',
  'time',
  'process',
  'type',
  'f',
  'key',
  'value',
  'error',
  'refused',
];

/** The fields of a line of `history.txt`. */
const COLUMNS = ['process', 'type', 'f', 'value'].map((field) => FIELDS.indexOf(field));

/** Whether the columns of a line are those of an event, as the parser of logs finds them. */
function isLogged(process: unknown, type: unknown, f: unknown): boolean {
  const isType = type === 'invoke' || type === 'ok' || type === 'fail' || type === 'info';
  return (
    isType &&
    Number.isInteger(process) &&
    Math.abs(process as number) < 1e9 &&
    typeof f === 'string' &&
    /^[\w-]+$/.test(f)
  );
}

/** The old logger wrote its name before an event, and the reason of a failure in place of the value. */
function isPlainInOldLog(prefix: string, value: unknown): boolean {
  const name = 'jepsen.util - ';
  return (
    typeof value !== 'string' && prefix.endsWith(name) && prefix.indexOf(name) === prefix.length - name.length
  );
}

const DATE = /\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?/;
/** Many lines in a row have the same date. */
let lastDate = { text: '', ms: 0 };

/** The first date in what a logger wrote before an event, in ms. */
export function loggedAt(prefix: string): number | undefined {
  const text = DATE.exec(prefix)?.[0];
  if (text === undefined) return undefined;
  if (text !== lastDate.text)
    lastDate = { text, ms: Date.parse(`${text.replace(' ', 'T').replace(',', '.')}Z`) };
  return lastDate.ms;
}

/** Passes on the event of each line while `visit` returns `true`. Returns whether that was the whole file. */
function eachEvent(
  lines: LineScanner,
  format: string,
  parse: (text: string) => ParsedEvents,
  visit: (map: JepsenMap, logged?: number) => boolean,
): boolean {
  const isLog = format === 'jepsen-text' || format === 'jepsen-log';
  const { values: v } = lines;
  let isInList = false;
  let isRead = true;
  const read = (): boolean => {
    const prefix = isLog ? lines.scanColumns(COLUMNS) : undefined;
    const isScanned = isLog
      ? prefix !== undefined &&
        isLogged(v[2], v[3], v[4]) &&
        (format === 'jepsen-text' || isPlainInOldLog(prefix, v[6]))
      : lines.scan(true);
    if (isScanned)
      return visit(
        {
          index: v[0],
          time: v[1],
          process: v[2],
          type: v[3],
          f: v[4],
          key: v[5],
          value: v[6],
          error: v[7],
          refused: v[8],
        },
        prefix ? loggedAt(prefix) : undefined,
      );
    let text = lines.text();
    if (!isLog && !isInList && /^\s*\[\s*(\{|$)/.test(text)) [text, isInList] = [text.replace('[', ''), true];
    if (isInList && /(^|\})\s*\]\s*$/.test(text)) [text, isInList] = [text.replace(/\]\s*$/, ''), false];
    const { events, torn, discards } = parse(`${text}\n`);
    if (torn || discards || events.length > 1) return false;
    return events.length === 0 || visit(events[0].map, events[0].logged);
  };
  lines.eachLine(
    () => (isRead = read()),
    () => false,
  );
  return isRead && !isInList;
}
