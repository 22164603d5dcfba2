import { printJson } from '../../exact-json.ts';
import type { Key, Operations, Outcome } from '../../history.ts';
import { TableBuilder } from '../builder.ts';
import { NOTHING } from '../values.ts';
import type { ReadHistory } from './jsonl.ts';
import { eachLine, parseJsonAt } from './lines.ts';
import { MalformedHistory } from './malformed.ts';
import type { Source } from './source.ts';
import { isKey } from './jepsen.ts';
import { OUTCOMES, NEVER } from '../table.ts';

const NAMES: Readonly<Record<string, string>> = { r: 'read', w: 'write', cas: 'cas' };

/** One line, with the numbers of its names and the codes of its values. */
interface Row {
  readonly line: number;
  readonly process: number;
  readonly f: number;
  readonly key: number;
  readonly input: number;
  readonly output: number;
  readonly outcome: number;
  readonly call: number | bigint;
  readonly return: number | bigint | null;
}

/**
 * Reads one operation a line, in any order. `p` is the process, `f` is `r`, `w` or `cas`, `k` the key, `a` the input, `o`
 * the output, and `t` the outcome. `i` and `e` are the positions of the call and the return among all events;
 * `e` is null if the operation never returned. The value 0 is the initial value. O(n log n).
 */
export function readNeutral<Ops extends Operations>(source: Source, file: string): ReadHistory<Ops> {
  const builder = new TableBuilder<Ops>();
  const rows: Row[] = [];
  const torn = eachLine(source, file, parseJsonAt, (value, text, line) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw new MalformedHistory({ file, line, column: 1 }, 'one operation, {"p":…,"f":…}', text);
    const fields = value as Readonly<Record<string, unknown>>;
    const expect = (holds: boolean, field: string, what: string): void => {
      if (holds) return;
      const column = Math.max(0, text.indexOf(`"${field}"`)) + 1;
      throw new MalformedHistory(
        { file, line, column },
        `"${field}" to be ${what}`,
        printJson(fields[field]),
      );
    };
    const { p, f, k, a, o, t, i, e } = fields;
    const outcome = OUTCOMES.indexOf(t as Outcome);
    const key = typeof k === 'bigint' ? String(k) : k;
    expect(typeof f === 'string' && Object.hasOwn(NAMES, f), 'f', 'r, w or cas');
    expect(isPosition(i), 'i', 'the position of the call');
    expect(e === null || (isPosition(e) && e > (i as number)), 'e', 'the position of the return, or null');
    expect(outcome >= 0, 't', 'ok, fail or info');
    expect(isPosition(p) && p < 2 ** 31, 'p', 'a process');
    expect(key === undefined || isKey(key), 'k', 'a number or a name');
    rows.push({
      line,
      process: p as number,
      f: builder.names.indexOf(NAMES[f as string]),
      key: key === undefined ? -1 : builder.keys.indexOf(key as Key),
      input: a !== null || f === 'w' ? builder.encoder.encode(replaceInitial(a)) : NOTHING,
      output: f === 'w' ? NOTHING : builder.encoder.encode(replaceInitial(o)),
      outcome,
      call: i as Row['call'],
      return: e as Row['return'],
    });
  });
  builder.expect(rows.length);
  const { events, positions } = inOrder(rows);
  for (const [i, event] of events.entries()) {
    const { line, process, f, key, input, output, outcome } = rows[event >> 1];
    const index = positions ? (positions[event] as number) : i;
    const problem =
      event % 2 === 0
        ? builder.callOf(index, index, process, f, key, input, -1)
        : builder.endOf(index, NaN, process, f, outcome, output, -1);
    if (problem !== undefined)
      throw new MalformedHistory({ file, line, column: 1 }, `an operation that can come next (${problem})`);
  }
  return { history: builder.finish(), marks: [], ...(torn && { torn }) };
}

/**
 * The events in order: `2r` is the call of row `r`, and `2r + 1` its return. Their positions are kept as indexes if possible.
 * Times since 1970 are too large for that, and several events may share one. Calls then come before returns, so that operations
 * that touch count as concurrent, except those of one process.
 */
function inOrder(rows: readonly Row[]): {
  readonly events: readonly number[];
  readonly positions?: readonly unknown[];
} {
  const positions: (number | bigint)[] = [];
  const events: number[] = [];
  for (const row of rows) {
    events.push(positions.push(row.call) - 1);
    if (row.return !== null) events.push(positions.length);
    positions.push(row.return ?? 0);
  }
  const compare = (a: number, b: number): number =>
    Number(positions[a] > positions[b]) - Number(positions[a] < positions[b]);
  events.sort(compare);
  if (events.every((event, i) => positions[event] < NEVER && positions[event] !== positions[events[i - 1]]))
    return { events, positions };
  const calls = new Set(rows.map(({ process, call }) => `${process} ${call}`));
  const rank = (event: number): number =>
    event % 2 === 0 ? 1 : calls.has(`${rows[event >> 1].process} ${positions[event]}`) ? 0 : 2;
  return { events: events.sort((a, b) => compare(a, b) || rank(a) - rank(b)) };
}

export function isPosition(value: unknown): value is number | bigint {
  return (Number.isInteger(value) || typeof value === 'bigint') && (value as number) >= 0;
}

/** Replaces 0 by `null` in a value or in the two operands of a compare-and-set. */
function replaceInitial(value: unknown): unknown {
  if (Array.isArray(value)) return value.map((part: unknown) => (part === 0 ? null : part));
  return value === 0 ? null : value;
}
