/** Stores the filler rows of `ballast.ts` in the table of a workload, and their versions in the table `ballast_versions`. */
import { type Settings, type SystemContext, Violation } from 'labrys';
import {
  amidChanges,
  fillerKey,
  FIRST,
  requireAllFound,
  requireSlices,
  rowsAddedBy,
  SLICE,
  slicesOf,
  strideOf,
} from '../stored-data/ballast.ts';
import type { Query, Row, Session } from './sql-session.ts';
import { columnsOf, type WorkloadTable } from './sql-variations.ts';

/** A table with filler rows. Its `value` must accept and return an integer. */
export interface BallastTable extends WorkloadTable {
  /** A column that must be null in filler rows, because its default is large. */
  readonly blank?: string | undefined;
}

const keyOf = (row: number): string => `'${fillerKey(row)}'`;

function insertInto(table: BallastTable): { head: string; row: (key: string, value: string) => string } {
  const { name, blank } = table;
  const columns = columnsOf(table);
  return {
    head: `INSERT INTO ${name} (${[...columns, blank ?? []].flat().join(', ')})`,
    row: (key, value) => `${key}, ${columns.length === 3 ? '0, ' : ''}${value}${blank ? ', NULL' : ''}`,
  };
}

/**
 * Returns the statements that create `ballast_versions`, and insert as many filler rows as the `ballast` option says. No
 * operation uses their keys.
 *
 * @param table the workload's table, if it has one
 * @param numbers returns a table expression whose column `n` has the values from 0 to `count` − 1
 */
export function ballastStatements(
  table: BallastTable | undefined,
  settings: Pick<Settings, 'options'>,
  numbers: (count: number) => string,
): readonly string[] {
  const create = 'CREATE TABLE ballast_versions (slice int PRIMARY KEY, version int)';
  const slices = slicesOf(settings);
  if (table === undefined || slices === 0) return [create];
  const { head, row } = insertInto(table);
  return [
    create,
    `INSERT INTO ballast_versions SELECT n, 0 FROM ${numbers(slices)}`,
    `${head} SELECT ${row(`CONCAT('ballast-', ${FIRST} + n)`, `n % ${SLICE}`)} FROM ${numbers(slices * SLICE)}`,
  ];
}

/**
 * Advances one slice to its next version. It must be called within a transaction, and `query` must return one row for
 * each row that a statement has changed. Throws a {@link Violation} if the slice does not have the expected number of
 * rows.
 */
export async function changeSlice(query: Query, table: BallastTable, slice: number): Promise<void> {
  const { name, key, value } = table;
  await query(`UPDATE ballast_versions SET version = version + 1 WHERE slice = ${slice}`);
  const [row] = await query(`SELECT version FROM ballast_versions WHERE slice = ${slice}`);
  if (row === undefined) throw new Violation(`ballast_versions has no row for slice ${slice}`);
  const version = Number(row['version']);
  const range = `${key} BETWEEN ${keyOf(slice * SLICE)} AND ${keyOf((slice + 1) * SLICE - 1)}`;
  const deleted = await query(`DELETE FROM ${name} WHERE ${range} AND ${value} % ${strideOf(version)} <> 0`);
  const updated = await query(`UPDATE ${name} SET ${value} = ${value} + ${SLICE} WHERE ${range}`);
  requireAllFound(name, slice, version, deleted.length + updated.length);
  const { head, row: rowOf } = insertInto(table);
  const added = rowsAddedBy(slice, version).map(([one, number]) => `(${rowOf(`'${one}'`, `${number}`)})`);
  if (added.length > 0) await query(`${head} VALUES ${added.join(', ')}`);
}

/**
 * Compares the filler rows with what they should be, in a single statement, and throws a {@link Violation} if they
 * differ.
 */
export async function checkBallast(query: Query, table: BallastTable): Promise<void> {
  const { name, key, value } = table;
  const rows = await query(`SELECT SUBSTR(${key}, 9, 5) AS slice, COUNT(*) AS found, SUM(${value}) AS total
    FROM ${name} WHERE ${key} BETWEEN ${keyOf(0)} AND ${keyOf(FIRST)} GROUP BY 1
    UNION ALL SELECT CONCAT(${FIRST / SLICE} + slice, ''), -1, version FROM ballast_versions`);
  const [versions, stored] = [new Map<number, number>(), new Map<number, [number, number]>()];
  for (const row of rows) {
    const [slice, found, total] = [
      Number(row['slice']) - FIRST / SLICE,
      Number(row['found']),
      Number(row['total']),
    ];
    if (found < 0) versions.set(slice, total);
    else stored.set(slice, [found, total]);
  }
  requireSlices(name, versions, stored);
}

/** Returns the number of filler rows that some slices must have, given their rows in `ballast_versions`. */
export const expectedCountOf = (slices: readonly Row[]): number =>
  slices.reduce((sum, { version }) => sum + SLICE / strideOf(Number(version)), 0);

/** How many slices {@link countSlices} counts. */
const COUNTED = 5;

/**
 * Counts the rows of a few slices, beginning with `first`, and throws a {@link Violation} if the number is wrong. Unlike
 * {@link checkBallast}, this needs no values, so the server may answer from an index without visiting the rows.
 *
 * @param isDescending whether to scan backward, which needs other code to cope with concurrent splits and merges of pages
 */
export async function countSlices(
  query: Query,
  { name, key }: BallastTable,
  first: number,
  isDescending = false,
): Promise<void> {
  const range = `${key} BETWEEN ${keyOf(first * SLICE)} AND ${keyOf((first + COUNTED) * SLICE - 1)}`;
  // Without the limit, the server could ignore the order.
  const from = isDescending
    ? `(SELECT ${key} FROM ${name} WHERE ${range} ORDER BY ${key} DESC LIMIT ${FIRST}) AS sorted`
    : `${name} WHERE ${range}`;
  const rows = await query(`SELECT version, (SELECT COUNT(*) FROM ${from}) AS found
    FROM ballast_versions WHERE slice BETWEEN ${first} AND ${first + COUNTED - 1}`);
  const expected = expectedCountOf(rows);
  const found = Number(rows[0]?.['found']);
  if (found !== expected)
    throw new Violation(
      `a count found ${found} filler rows in ${rows.length} slices of ${name}, instead of ${expected}`,
    );
}

/** Implements {@link amidChanges} for a table. `command` must not use `session`. */
export async function amidBulkChanges<T>(
  session: Session,
  table: BallastTable,
  context: SystemContext,
  command: () => Promise<T>,
  rewrite?: (slice: number) => Promise<unknown>,
): Promise<T> {
  const { signal } = context;
  const { length } = await session.query('SELECT slice FROM ballast_versions', [], signal);
  const change = (slice: number) => session.transaction((query) => changeSlice(query, table, slice), signal);
  return await amidChanges(length, change, context, command, rewrite);
}
