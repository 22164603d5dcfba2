import { printJson } from '../../exact-json.ts';
import type { Operations, Outcome } from '../../history.ts';
import { TableBuilder } from '../builder.ts';
import { keyOf, NOTHING } from '../values.ts';
import type { ReadHistory } from './jsonl.ts';
import { LineScanner } from './line-scanner.ts';
import { parseJsonAt, type Torn } from './lines.ts';
import { resized } from '../../tools/doubled.ts';
import { grouped, membersOf } from '../../tools/groups.ts';
import { MalformedHistory } from './malformed.ts';
import type { Source } from './source.ts';
import { isKey } from './jepsen.ts';
import { OUTCOMES, NEVER } from '../table.ts';

const NAMES = new Map<unknown, string>(Object.entries({ r: 'read', w: 'write', cas: 'cas' }));

const FIELDS: readonly string[] = ['p', 'f', 'k', 'a', 'o', 't', 'i', 'e'];

/** The numbers that are kept of each line until all are read: the last one holds its name and its outcome. */
const [PROCESS, KEY, INPUT, OUTPUT, KIND, WIDTH] = [0, 1, 2, 3, 4, 5];

/**
 * Reads one operation a line, in any order. `p` is the process, `f` is `r`, `w` or `cas`, `k` the key, `a` the input, `o`
 * the output, and `t` the outcome. `i` and `e` are the positions of the call and the return among all events;
 * `e` is null if the operation never returned. The value 0 is the initial value. O(n log n).
 */
export function readNeutral<Ops extends Operations>(source: Source, file: string): ReadHistory<Ops> {
  const builder = new TableBuilder<Ops>();
  let rows = new Int32Array(1024 * WIDTH);
  /** `2r` is the call of row `r`, and `2r + 1` its return, or NaN. */
  let positions = new Float64Array(1024 * 2);
  let length = 0;
  /** Times since 1970 exceed 2⁵³. They are counted from the first call. */
  let origin: bigint | undefined;
  const position = (given: number | bigint): number => Number(origin ? BigInt(given) - origin : given);
  const torn = eachOperation(source, file, (values, scale) => {
    if (2 * length === positions.length) {
      const expected = Math.ceil(length * Math.max(1.5, 1.05 * scale()));
      builder.expect(expected);
      [rows, positions] = [resized(rows, expected * WIDTH), resized(positions, expected * 2)];
    }
    const [p, f, k, a, o, t, i, e] = values as Fields;
    const row = WIDTH * length;
    rows[row + PROCESS] = p;
    rows[row + KEY] = k === undefined ? -1 : builder.keys.indexOf(keyOf(k));
    rows[row + INPUT] = a !== null || f === 'w' ? builder.encoder.encode(replaceInitial(a)) : NOTHING;
    rows[row + OUTPUT] = f === 'w' ? NOTHING : builder.encoder.encode(replaceInitial(o));
    rows[row + KIND] = 4 * builder.names.indexOf(NAMES.get(f) as string) + OUTCOMES.indexOf(t);
    origin ??= typeof i === 'bigint' ? i : 0n;
    positions[2 * length] = position(i);
    positions[2 * length++ + 1] = e === null ? NaN : position(e);
  });
  builder.expect(length);
  const events = inOrder(positions.subarray(0, 2 * length), (event) => rows[WIDTH * (event >> 1) + PROCESS]);
  // Times are too large for indexes, and several events may share one.
  const areIndexes =
    !origin &&
    events.every(
      (event, i) => positions[event] < NEVER && (i === 0 || positions[event] > positions[events[i - 1]]),
    );
  for (let i = 0; i < events.length; i++) {
    const event = events[i];
    const row = WIDTH * (event >> 1);
    const index = areIndexes ? positions[event] : i;
    const f = rows[row + KIND] >> 2;
    const problem =
      event % 2 === 0
        ? builder.callOf(index, index, rows[row + PROCESS], f, rows[row + KEY], rows[row + INPUT], -1)
        : builder.endOf(index, NaN, rows[row + PROCESS], f, rows[row + KIND] & 3, rows[row + OUTPUT], -1);
    if (problem === undefined) continue;
    let before = event >> 1;
    eachOperation(source, file, (_, __, line) => {
      if (before-- === 0)
        throw new MalformedHistory({ file, line, column: 1 }, `an operation that can come next (${problem})`);
    });
  }
  return { history: builder.finish(), marks: [], ...(torn && { torn }) };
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

/** Passes on the values of each line, once they are checked. `scale` is {@link LineScanner.scale}. */
function eachOperation(
  source: Source,
  file: string,
  visit: (values: readonly unknown[], scale: () => number, line: number) => void,
): Torn | undefined {
  const lines = new LineScanner(source, file, 'json', FIELDS);
  const scale = (): number => lines.scale;
  try {
    while (lines.next()) {
      const { line } = lines;
      let { values } = lines;
      if (!lines.scan()) {
        const text = lines.text();
        if (text.trim() === '') continue;
        const value = parseJsonAt(text, file, line);
        if (typeof value !== 'object' || value === null || Array.isArray(value))
          throw new MalformedHistory({ file, line, column: 1 }, 'one operation, {"p":…,"f":…}', text);
        values = FIELDS.map((field) => (value as Readonly<Record<string, unknown>>)[field]);
      }
      const wrong = wrongField(values);
      if (wrong !== undefined) {
        const [field, what] = wrong;
        const where = { file, line, column: Math.max(0, lines.text().indexOf(`"${field}"`)) + 1 };
        throw new MalformedHistory(
          where,
          `"${field}" to be ${what}`,
          printJson(values[FIELDS.indexOf(field)]),
        );
      }
      visit(values, scale, line);
    }
    return undefined;
  } catch (error) {
    if (lines.line === 1 || !lines.isTornBy(error)) throw error;
    return { line: lines.line, bytes: lines.bytes };
  } finally {
    lines.close();
  }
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
 * returns, so that operations that touch count as concurrent, except those of one process. A bucket sort: linear if the
 * positions are spread evenly.
 */
function inOrder(positions: Float64Array, processOf: (event: number) => number): Int32Array {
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
    let i = start[bucket] + 1;
    while (i < start[bucket + 1] && positions[members[i]] > positions[members[i - 1]]) i++;
    if (i >= start[bucket + 1]) continue;
    const events = membersOf(buckets, bucket);
    const moment = (event: number): string => `${processOf(event)} ${positions[event]}`;
    let calls: ReadonlySet<string> | undefined;
    const rank = (event: number): number => {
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

export function isPosition(value: unknown): value is number | bigint {
  return (Number.isInteger(value) || typeof value === 'bigint') && (value as number) >= 0;
}

/** Replaces 0 by `null` in a value or in the two operands of a compare-and-set. */
function replaceInitial(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((part: unknown) => (part === 0 ? null : part));
  return value === 0 ? null : value;
}
