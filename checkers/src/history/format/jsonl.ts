import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Mark, Operations } from '../../history.ts';
import { Encoded, type ValueEncoder } from '../values.ts';
import { isNemesis, isNumber, type Clients } from './clients.ts';
import type { FileFormat, ReadHistory, RecordedForms } from './file-format.ts';
import { fromEvents } from './from-events.ts';
import type { AddOrdinaryEvent, RecordedEvent, Translator, VisitEvent } from './recorded-event.ts';
import { markOf, textOf } from './jepsen-translator.ts';
import { LineScanner } from './line-scanner.ts';
import type { Torn } from './lines.ts';
import type { MalformedHistory } from './malformed.ts';
import { isTime } from './run-clock.ts';
import type { Source } from './source.ts';

const FIELDS: readonly string[] = [
  'index',
  'time',
  'process',
  'type',
  'f',
  'key',
  'value',
  'node',
  'error',
  'session',
];
/** The fields that the scanner extracts. `forms` comes last, and is only a remark, because no verdict depends on it. */
const SCANNED = [...FIELDS, 'forms'];

/**
 * This package's own format. A rejected compare-and-set is recorded as `ok` with the value `false`. A compare-and-set
 * that ends with `fail` therefore had no effect and says nothing about the register's value.
 */
export const jsonl: FileFormat = {
  matches: (beginning) => /^\s*\{\s*"[^"]*"\s*:/.test(beginning),
  takesInitial: false,
  fields: FIELDS,
  read(source, options) {
    const forms = new Map<number, RecordedForms>();
    const read = fromEvents(
      {
        each: (visit, encoder, addOrdinary) => eachEvent(source, options.file, visit, encoder, addOrdinary),
        translator: (clients) => {
          // The events are translated a second time if they turn out to be out of order.
          forms.clear();
          return translator(clients, forms);
        },
        hasLines: true,
      },
      options,
    );
    return forms.size === 0 ? read : { ...read, forms };
  },
};

/**
 * Reads `history.jsonl`, which has one {@link HistoryEvent} or {@link Mark} per line. Files written by other programs
 * may omit the times. They may also omit the indexes, but must then do so on every line.
 *
 * An incomplete last line is skipped and reported as `torn`, and lines that are out of order are sorted. Any other line
 * that is not an event causes a {@link MalformedHistory}, which gives the position and the expected content. Reading
 * takes linear time.
 */
export function readJsonl<Ops extends Operations = Operations>(
  source: Source,
  file = 'history.jsonl',
): ReadHistory<Ops> {
  return jsonl.read(source, { file }) as unknown as ReadHistory<Ops>;
}

/** Formats an event as a line of `history.jsonl`, without the line break. */
export function printEvent(event: HistoryEvent | Mark): string {
  return printJson(event);
}

const EVENT = 'an event, {"index":…,"type":…}';

function eachEvent(
  source: Source,
  file: string,
  visit: VisitEvent,
  encoder?: ValueEncoder,
  addOrdinary?: AddOrdinaryEvent,
): Torn | undefined {
  const lines = new LineScanner(source, file, 'json', SCANNED, encoder);
  /** Whether the file's events carry their own indexes, as determined from the first event. */
  let isNumbered: boolean | undefined;
  return lines.eachLine(
    () => {
      if (!lines.scan() && !lines.parse(EVENT)) return true;
      if (addOrdinary && isAddedAsOrdinary(lines, addOrdinary)) return true;
      isNumbered ??= lines.values[0] !== undefined;
      return visit(eventOf(lines, isNumbered), lines);
    },
    ({ expected }) => expected === 'JSON',
  );
}

/** Passes the current line to `add` if it is an ordinary event, and returns whether it was added. */
function isAddedAsOrdinary({ values, otherFields }: LineScanner, add: AddOrdinaryEvent): boolean {
  const { 0: index, 1: time, 2: process, 3: type, 4: f, 5: key, 6: value, 7: node } = values;
  return (
    otherFields.length === 0 &&
    values[8] === undefined &&
    values[9] === undefined &&
    values[10] === undefined &&
    typeof index === 'number' &&
    typeof time === 'number' &&
    Number.isFinite(time) &&
    isNumber(process) &&
    (type === 'invoke' || type === 'ok') &&
    typeof f === 'string' &&
    (typeof key === 'string' || typeof key === 'number' || key === undefined) &&
    (typeof node === 'string' || node === undefined) &&
    add(index, time, process, type === 'invoke', f, key, value, node)
  );
}

/**
 * Validates the fields of the current line and returns its event. For an annotation, the event's `value` is the whole
 * annotation.
 */
function eventOf(lines: LineScanner, isNumbered: boolean): RecordedEvent {
  const { values, line } = lines;
  const index = isNumbered ? values[0] : undefined;
  const [time, process, type, f] = [values[1], values[2], values[3], values[4]];
  if (type !== 'invoke' && type !== 'ok' && type !== 'fail' && type !== 'info' && type !== 'mark')
    throw wrongField(lines, 'type', 'invoke, ok, fail, info or mark');
  if (isNumbered && !Number.isInteger(index)) throw wrongField(lines, 'index', 'a whole number');
  if (time !== undefined && !isTime(time)) throw wrongField(lines, 'time', 'a number of nanoseconds');
  if (type === 'mark')
    return { line, column: 1, index, time, process: undefined, type, f, value: markIn(lines) };
  if (process === undefined) throw wrongField(lines, 'process', 'a number or a name');
  if (typeof f !== 'string') throw wrongField(lines, 'f', 'a string');
  const key = typeof values[5] === 'bigint' ? String(values[5]) : values[5];
  if (key !== undefined && typeof key !== 'string' && typeof key !== 'number' && !isNemesis(process))
    throw wrongField(lines, 'key', 'a string or a number');
  // The scanner has stored the value as an integer code. However, an event that does not come from a client becomes an
  // annotation, and the annotation's text includes the value. In case this is such an event, parse the line again to
  // get the plain value.
  if (values[6] instanceof Encoded && (type === 'info' || isNemesis(process))) lines.parse(EVENT);
  return {
    line,
    column: 1,
    index,
    time,
    process,
    type,
    f,
    key,
    value: values[6],
    node: values[7],
    error: values[8],
    session: values[9],
    forms: values[10],
    otherFields: lines.otherFields,
  };
}

function translator(clients: Clients, recordedForms: Map<number, RecordedForms>): Translator {
  return {
    translate({ process: recorded, session, type, f, key, value, node, error, forms }, index, time) {
      if (type === 'mark') return { ...(value as Mark), index, time };
      const process = clients.numberOf(recorded, type);
      if (process === undefined) return markOf(f as string, value, index, time);
      if (Array.isArray(forms)) recordedForms.set(index, { process, names: forms.map(String) });
      return {
        index,
        time,
        process,
        session: clients.sessionOf(session),
        type,
        f,
        key,
        value,
        node: textOf(node),
        error: textOf(error),
      } as HistoryEvent;
    },
  };
}

function markIn(lines: LineScanner): object {
  const mark = lines.parse(EVENT) ?? {};
  const { name, what = '', nodes = [], ends = 0, details = {} } = mark;
  if (typeof name !== 'string') throw wrongField(lines, 'name', 'a string');
  if (typeof what !== 'string') throw wrongField(lines, 'what', 'a string');
  if (!Array.isArray(nodes) || nodes.some((node) => typeof node !== 'string'))
    throw wrongField(lines, 'nodes', 'a list of strings');
  if (!Number.isInteger(ends)) throw wrongField(lines, 'ends', 'the index of an annotation');
  if (typeof details !== 'object' || details === null) throw wrongField(lines, 'details', 'an object');
  return { ...mark, what };
}

function wrongField(lines: LineScanner, field: string, expected: string): MalformedHistory {
  const text = lines.text();
  const at = Math.max(0, text.indexOf(`"${field}"`));
  return lines.error(`"${field}" to be ${expected}`, text.slice(at), at + 1);
}
