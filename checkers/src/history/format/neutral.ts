import { printJson } from '../../exact-json.ts';
import type { Operations, Outcome } from '../../history.ts';
import { TableBuilder } from '../builder.ts';
import { keyOf, NOTHING } from '../values.ts';
import type { ReadHistory } from './jsonl.ts';
import { LineScanner } from './line-scanner.ts';
import type { Torn } from './lines.ts';
import { resized } from '../../tools/doubled.ts';
import { grouped, membersOf } from '../../tools/groups.ts';
import type { Source } from './source.ts';
import { isKey } from './jepsen.ts';
import { OUTCOMES, NEVER } from '../table.ts';

const NAMES = new Map<unknown, string>(Object.entries({ r: 'read', w: 'write', cas: 'cas' }));

const FIELDS: readonly string[] = ['p', 'f', 'k', 'a', 'o', 't', 'i', 'e'];

/** The numbers that are kept of a line until its events are added: the last one holds its name and its outcome. */
const [PROCESS, KEY, INPUT, OUTPUT, KIND, WIDTH] = [0, 1, 2, 3, 4, 5];

/** The number of lines by which an operation may be late, so that the file is still sorted piece by piece. */
const WINDOW = 2 ** 15;

/**
 * Reads one operation a line, in any order. `p` is the process, `f` is `r`, `w` or `cas`, `k` the key, `a` the input, `o`
 * the output, and `t` the outcome. `i` and `e` are the positions of the call and the return among all events;
 * `e` is null if the operation never returned. The value 0 is the initial value. O(n log n). Lines that are far from
 * their place, by more than `window`, need 50 more bytes for each operation of the file.
 */
export function readNeutral<Ops extends Operations>(
  source: Source,
  file: string,
  window: number = WINDOW,
): ReadHistory<Ops> {
  return (
    readInWindows<Ops>(source, file, window) ??
    (readInWindows<Ops>(source, file, Infinity) as ReadHistory<Ops>)
  );
}

/**
 * Keeps lines until `window` later ones have been read, and then adds the events that precede all of these. `undefined` if a yet later
 * line contradicts that, or if the events are impossible: without a window, that is an error.
 */
function readInWindows<Ops extends Operations>(
  source: Source,
  file: string,
  window: number,
): ReadHistory<Ops> | undefined {
  const builder = new TableBuilder<Ops>();
  let rows = new Int32Array(1024 * WIDTH);
  /** `2r` is the call of row `r`, and `2r + 1` its return. NaN if there is none, or it was added. */
  let positions = new Float64Array(1024 * 2);
  /** The number of rows, and of those among them that were read since events were last added. */
  let [length, recent] = [0, 0];
  /** The number of events that were added, and the position of the last one. */
  let [added, last] = [0, -Infinity];
  /** Times since 1970 exceed 2⁵³. They are counted from the first call. */
  let origin: bigint | undefined;
  const position = (given: number | bigint): number => Number(origin ? BigInt(given) - origin : given);
  let areIndexes: boolean | undefined;

  /** Adds the events before a position, and removes the rows that have no others. */
  const addBefore = (end: number): boolean => {
    const events = eventsByPosition(
      positions.subarray(0, 2 * length),
      (event) => rows[WIDTH * (event >> 1) + PROCESS],
    );
    if (positions[events[0]] <= last) return false;
    // Times are too large for indexes, and several events may share one.
    const areDistinct =
      !origin &&
      events.every(
        (event, i) => positions[event] < NEVER && (i === 0 || positions[event] > positions[events[i - 1]]),
      );
    if ((areIndexes ??= areDistinct) && !areDistinct) return false;
    for (let i = 0; i < events.length && positions[events[i]] < end; i++, added++) {
      const event = events[i];
      const row = WIDTH * (event >> 1);
      last = positions[event];
      positions[event] = NaN;
      const index = areIndexes ? last : added;
      const f = rows[row + KIND] >> 2;
      const problem =
        event % 2 === 0
          ? builder.callOf(index, index, rows[row + PROCESS], f, rows[row + KEY], rows[row + INPUT], -1)
          : builder.endOf(index, NaN, rows[row + PROCESS], f, rows[row + KIND] & 3, rows[row + OUTPUT], -1);
      if (problem === undefined) continue;
      if (window < Infinity) return false;
      let before = event >> 1;
      eachOperation(source, file, (lines) => {
        if (before-- === 0) throw lines.error(`an operation that can come next (${problem})`);
      });
    }
    let kept = 0;
    for (let row = 0; row < length; row++) {
      if (Number.isNaN(positions[2 * row]) && Number.isNaN(positions[2 * row + 1])) continue;
      for (let i = 0; i < WIDTH; i++) rows[WIDTH * kept + i] = rows[WIDTH * row + i];
      positions[2 * kept] = positions[2 * row];
      positions[2 * kept++ + 1] = positions[2 * row + 1];
    }
    [length, recent] = [kept, 0];
    return true;
  };

  let isPossible = true;
  let earliest = Infinity;
  const torn = eachOperation(source, file, (lines) => {
    if (2 * length === positions.length) {
      const expected = Math.ceil(1.05 * lines.line * lines.scale);
      if (added === 0) builder.expect(expected);
      const room = Math.max(Math.ceil(1.5 * length), Math.min(expected, 3 * window));
      [rows, positions] = [resized(rows, room * WIDTH), resized(positions, room * 2)];
    }
    const [p, f, k, a, o, t, i, e] = lines.values as unknown as Fields;
    const row = WIDTH * length;
    rows[row + PROCESS] = p;
    rows[row + KEY] = k === undefined ? -1 : builder.keys.indexOf(keyOf(k));
    rows[row + INPUT] = a !== null || f === 'w' ? builder.encoder.encode(replaceInitial(a)) : NOTHING;
    rows[row + OUTPUT] = f === 'w' ? NOTHING : builder.encoder.encode(replaceInitial(o));
    rows[row + KIND] = 4 * builder.names.indexOf(NAMES.get(f) as string) + OUTCOMES.indexOf(t);
    origin ??= typeof i === 'bigint' ? i : 0n;
    positions[2 * length] = position(i);
    positions[2 * length + 1] = e === null ? NaN : position(e);
    earliest = Math.min(earliest, positions[2 * length++]);
    // Rows that remain are sorted again, so at least as many new ones must pay for that.
    if (++recent < window || 2 * recent < length - window) return true;
    isPossible = addBefore(earliest);
    earliest = Infinity;
    return isPossible;
  });
  return isPossible && addBefore(Infinity)
    ? { history: builder.finish(), marks: [], ...(torn && { torn }) }
    : undefined;
}

/** The values of {@link FIELDS}. */
type Fields = readonly [
  number,
  string,
  unknown,
  unknown,
  unknown,
  Outcome,
  number | bigint,
  number | bigint | null,
];

/** Calls `visit` at each operation, once its values are checked, until it returns `false`. */
function eachOperation(
  source: Source,
  file: string,
  visit: (lines: LineScanner) => boolean | void,
): Torn | undefined {
  const lines = new LineScanner(source, file, 'json', FIELDS);
  return lines.eachLine(() => {
    if (!lines.scan() && !lines.parse('one operation, {"p":…,"f":…}')) return true;
    const wrong = wrongField(lines.values);
    if (wrong === undefined) return visit(lines);
    const [field, what] = wrong;
    const column = Math.max(0, lines.text().indexOf(`"${field}"`)) + 1;
    throw lines.error(`"${field}" to be ${what}`, printJson(lines.values[FIELDS.indexOf(field)]), column);
  });
}

/** The first field with a wrong value, and what it must be. */
function wrongField([p, f, k, , , t, i, e]: readonly unknown[]): readonly [string, string] | undefined {
  if (!NAMES.has(f)) return ['f', 'r, w or cas'];
  if (!isPosition(i)) return ['i', 'the position of the call'];
  if (e !== null && !(isPosition(e) && e > i)) return ['e', 'the position of the return, or null'];
  if (!OUTCOMES.includes(t as Outcome)) return ['t', 'ok, fail or info'];
  if (!isPosition(p) || p >= 2 ** 31) return ['p', 'a process'];
  return k === undefined || isKey(k) ? undefined : ['k', 'a number or a name'];
}

/**
 * The events in the order of their positions, without those at NaN. Of events with the same position, calls come before
 * returns, so that operations that touch count as concurrent, except those of one process, if `processOf` tells it. A bucket sort: linear if the
 * positions are spread evenly.
 */
export function eventsByPosition(positions: Float64Array, processOf?: (event: number) => number): Int32Array {
  let [least, most] = [Infinity, -Infinity];
  for (let i = 0; i < positions.length; i++) {
    if (positions[i] < least) least = positions[i];
    if (positions[i] > most) most = positions[i];
  }
  const width = Math.max(1, (most - least + 1) / positions.length);
  const buckets = grouped(positions.length + 1, (add) => {
    for (let i = 0; i < positions.length; i++)
      if (!Number.isNaN(positions[i])) add(Math.floor((positions[i] - least) / width), i);
  });
  const { start, members } = buckets;
  for (let bucket = 0; bucket <= positions.length; bucket++) {
    if (sortsByInsertion(members, start[bucket], start[bucket + 1], positions)) continue;
    const events = membersOf(buckets, bucket);
    const moment = (event: number): string => `${processOf?.(event)} ${positions[event]}`;
    let calls: ReadonlySet<string> | undefined;
    const rank = (event: number): number => {
      if (!processOf) return event % 2;
      calls ??= new Set(
        Array.from(
          events.filter((one) => one % 2 === 0),
          moment,
        ),
      );
      return event % 2 === 0 ? 1 : calls.has(moment(event)) ? 0 : 2;
    };
    events.set([...events].toSorted((a, b) => positions[a] - positions[b] || rank(a) - rank(b)));
  }
  return members;
}

/** Sorts a range of events. Gives up at two with the same position, and at one that is far from its place. */
function sortsByInsertion(events: Int32Array, from: number, to: number, positions: Float64Array): boolean {
  for (let next = from + 1; next < to; next++)
    for (let i = next; i > from && positions[events[i]] <= positions[events[i - 1]]; i--) {
      const event = events[i];
      if (positions[event] === positions[events[i - 1]] || next - i > 16) return false;
      events[i] = events[i - 1];
      events[i - 1] = event;
    }
  return true;
}

export function isPosition(value: unknown): value is number | bigint {
  return (Number.isInteger(value) || typeof value === 'bigint') && (value as number) >= 0;
}

/** Replaces 0 by `null` in a value or in the two operands of a compare-and-set. */
function replaceInitial(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((part: unknown) => (part === 0 ? null : part));
  return value === 0 ? null : value;
}
