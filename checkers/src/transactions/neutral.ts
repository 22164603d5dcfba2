import { isPosition } from '../history/format/neutral.ts';
import type { Position } from '../history/format/malformed.ts';
import type { Source } from '../history/format/source.ts';
import { decodeText } from '../history/format/decode-text.ts';
import { printJson } from '../exact-json.ts';
import { MalformedHistory } from '../history/format/malformed.ts';
import { OPEN, type Transactions } from './columns.ts';
import { TransactionsBuilder } from './builder.ts';
import { addStep, type Contents, type MicroOperation } from './from-history.ts';
import { LineScanner } from '../history/format/line-scanner.ts';
import { parseJsonAt, type Torn } from '../history/format/lines.ts';
import { OUTCOMES } from '../history/table.ts';

/**
 * Reads transactions in a neutral format, one a line:
 *
 * ```json
 * {"p":3,"t":"ok","i":0,"e":5,"ops":[["a","x",1],["r","y",[1,2]]]}
 * ```
 *
 * `p` is the session and `t` the outcome. `i` and `e` are the positions of the call and the return in the
 * order of events, or times; `e` is null if the transaction never returned, and both are absent if no times were
 * recorded. The id of a transaction is its line, from 0, without empty lines.
 */
export function readNeutralTransactions(
  source: string | Uint8Array,
  file = 'transactions.jsonl',
  initial: unknown = null,
): Transactions {
  const text = decodeText(source, file);
  // As for other histories: see `contentsOf`.
  const contents = !/\[\s*"w/.test(text) || /\[\s*"a/.test(text) ? 'lists' : 'registers';
  const builder = new TransactionsBuilder(initial);
  /** For each session, the call of its last transaction. */
  const calls = new Map<number, number | bigint>();
  let isInOrder = true;
  const torn = eachRow(source, file, (row) => {
    isInOrder &&= !isLarge(row.i) && !isLarge(row.e) && (row.i ?? 0) >= (calls.get(row.p) ?? 0);
    if (row.i !== undefined) calls.set(row.p, row.i);
    if (isInOrder) add(builder, row, contents);
  });
  return {
    ...(isInOrder ? builder.finish() : readRanked(source, file, contents, initial)),
    ...(torn && { torn }),
  };
}

/**
 * Reads a file in which positions are times, and so larger than the builder takes, or whose lines are in another order than
 * the transactions of a session. This needs the memory for all rows.
 */
function readRanked(source: Source, file: string, contents: Contents, initial: unknown): Transactions {
  const rows: Row[] = [];
  eachRow(source, file, (row) => rows.push(row));
  const rank = ranked(rows.flatMap(({ i, e }) => [i, e]));
  const builder = new TransactionsBuilder(initial);
  if (rows.every(({ i }) => i !== undefined)) rows.sort((a, b) => rank(a.i ?? 0) - rank(b.i ?? 0));
  for (const { i, e, ...row } of rows)
    add(
      builder,
      { ...row, i: i === undefined ? i : rank(i), e: e === undefined || e === null ? e : rank(e) },
      contents,
    );
  return builder.finish();
}

function isLarge(position: number | bigint | null | undefined): boolean {
  return position !== undefined && position !== null && position >= OPEN;
}

/** Renumbers positions, such as nanoseconds since 1970, from 0. Equal ones remain equal. */
function ranked(
  positions: readonly (number | bigint | null | undefined)[],
): (position: number | bigint) => number {
  const known = positions.filter((position) => position !== undefined && position !== null);
  const order = [...new Set(known)].toSorted((a, b) => (a < b ? -1 : 1));
  const ranks = new Map(order.map((position, rank) => [position, rank]));
  return (position) => ranks.get(position) as number;
}

interface Row {
  readonly id: number;
  readonly where: Position & { readonly file: string };
  readonly p: number;
  readonly t: 'ok' | 'fail' | 'info';
  readonly i?: number | bigint;
  readonly e?: number | bigint | null;
  readonly ops: readonly MicroOperation[];
}

function eachRow(source: Source, file: string, visit: (row: Row) => void): Torn | undefined {
  const lines = new LineScanner(source, file);
  let id = 0;
  return lines.eachLine(() => {
    const [text, line] = [lines.text(), lines.line];
    if (text.trim() !== '')
      visit(rowOf(parseJsonAt(text, file, line), text, { file, line, column: 1 }, id++));
  });
}

function rowOf(value: unknown, content: string, where: Row['where'], id: number): Row {
  const { p, t, i, e, ops } = (value ?? {}) as Row;
  const expect = (holds: boolean, what: string): void => {
    if (!holds) throw new MalformedHistory(where, what, content);
  };
  expect(Array.isArray(ops), 'a transaction, {"p":…,"t":…,"ops":[…]}');
  expect(Number.isInteger(p), '"p" to be a whole number');
  expect(OUTCOMES.includes(t), '"t" to be ok, fail or info');
  expect(e === undefined || e === null || !(e <= (i ?? -1)), 'a return ("e") after its call ("i")');
  expect(isPosition(i ?? 0) && isPosition(e ?? 0), '"i" and "e" to be positions in the order of events');
  return { id, where, p, t, i, e, ops };
}

function add(builder: TransactionsBuilder, { id, where, p, t, i, e, ops }: Row, contents: Contents): void {
  builder.begin(id, p, OUTCOMES.indexOf(t), i as number | undefined, (e as number | null) ?? undefined);
  for (const step of ops) {
    const [f, key, value] = Array.isArray(step) ? (step as readonly unknown[]) : [];
    if (typeof f !== 'string' || key === undefined || key === null)
      throw new MalformedHistory(
        where,
        'every step to be ["r", key, value], ["w", key, value] or ["a", key, element]',
        printJson(step),
      );
    try {
      // In a successful transaction, a read without a result found the initial value.
      addStep(builder, f.startsWith('r') ? [f, step[1], value ?? null] : step, t === 'ok', contents);
    } catch (error) {
      throw new MalformedHistory(where, (error as Error).message);
    }
  }
}
