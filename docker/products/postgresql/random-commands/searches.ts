/**
 * Changes a small table at random, and compares searches through an index with sequential scans. The workloads index only
 * their keys, which are never null or empty, and they search only for equal values.
 */
import { randomUUID } from 'node:crypto';
import { type Random, seeded, type SystemContext } from 'labrys';
import { wrongResult } from '../../../shared/stored-data/random-commands.ts';
import type { Session } from '../../../shared/sql/sql-session.ts';
import { majorVersionOf } from '../forms.ts';

const [CHANGES_PER_TABLE, SEARCHES_PER_CHANGE, VALUES] = [10, 6, 30];

interface ColumnType {
  /** Returns an expression of this type that depends on an integer. */
  readonly of: (n: string) => string;
  readonly operators: readonly string[];
  /** The access methods, each possibly with an operator class. The classes for BRIN exist from version 14 on. */
  readonly indexes: readonly string[];
}

const ORDER = ['<', '<=', '=', '=', '>=', '>'];
const TYPES: Readonly<Record<string, ColumnType>> = {
  int: {
    of: (n) => n,
    operators: ORDER,
    indexes: [
      'btree',
      'btree DESC',
      'btree NULLS FIRST',
      'hash',
      'brin',
      'brin int4_minmax_multi_ops',
      'brin int4_bloom_ops',
    ],
  },
  text: {
    of: (n) => `repeat(${n}::text, ${n} % 4 * 40)`,
    operators: [...ORDER, '^@'],
    indexes: ['btree', 'spgist', 'brin'],
  },
  int4range: {
    of: (n) => `int4range(nullif(${n}, 1), ${n} + ${n} % 4)`,
    operators: ['=', '&&', '@>', '<@', '<<', '>>', '&<', '&>', '-|-'],
    indexes: ['gist', 'spgist', 'brin'],
  },
  'int[]': {
    of: (n) => `(ARRAY[${n} % 5, ${n}, NULL])[1:${n} % 4]`,
    operators: ['=', '&&', '@>', '<@'],
    indexes: ['gin'],
  },
  jsonb: {
    of: (n) => `jsonb_strip_nulls(jsonb_build_object('a', nullif(${n} % 3, 0), 'b', nullif(${n} % 4, 0)))`,
    operators: ['@>'],
    indexes: ['gin', 'gin jsonb_path_ops'],
  },
  point: {
    of: (n) => `point(${n} % 5, ${n})`,
    operators: ['~=', '<<', '>>'],
    indexes: ['gist', 'spgist', 'spgist kd_point_ops'],
  },
};

function indexOn(table: string, { indexes }: ColumnType, version: number, random: Random): string {
  const [method = '', ...rest] = random
    .pick(indexes.filter((one) => version >= 14 || !one.startsWith('brin ')))
    .split(' ');
  const columns = ['hash', 'spgist'].includes(method) ? ['a'] : random.pick([['a'], ['a', 'b']]);
  const storage = method === 'brin' ? ' WITH (pages_per_range = 1)' : '';
  return `CREATE INDEX ON ${table} USING ${method} (${columns.map((name) => [name, ...rest].join(' ')).join(', ')})${storage}`;
}

function changeOf(table: string, { of }: ColumnType, random: Random): string {
  const some = (): string => `id % ${random.pick([1, 2, 7])} = 0`;
  const value = (): string =>
    `CASE WHEN ${random.pick([some(), 'false'])} THEN NULL ELSE ${of(`((id / ${random.pick([1, 50])} + ${random.below(VALUES)}) % ${VALUES})`)} END`;
  const insert = `INSERT INTO ${table} SELECT id, ${value()}, ${value()} FROM generate_series(1, ${random.pick([1, 5, 400])}) AS id`;
  return random.pick([
    insert,
    insert,
    `UPDATE ${table} SET ${random.pick(['a', 'b'])} = ${value()} WHERE ${some()}`,
    `DELETE FROM ${table} WHERE ${some()}`,
    `VACUUM ${table}`,
  ]);
}

function conditionOf({ of, operators }: ColumnType, random: Random): string {
  const value = (): string => of(`${random.below(VALUES)}`);
  const test = (column: string): string =>
    `${column} ${random.pick([
      random.pick(['IS NULL', 'IS NOT NULL']),
      `${random.pick(operators)} ${value()}`,
      `${random.pick(operators)} ${operators.includes('<') ? `ANY (ARRAY[${value()}, ${value()}, NULL])` : value()}`,
    ])}`;
  return random.pick([
    test('a'),
    `${test('a')} ${random.pick(['AND', 'OR'])} ${test(random.pick(['a', 'b']))}`,
  ]);
}

/**
 * Creates, changes and searches tables for about `ms`, and throws a `Violation` if the result of a search depends on its
 * plan. The session is of no further use, because its settings change.
 */
export async function checkSearches(
  session: Session,
  ms: number,
  { settings, time, signal }: SystemContext,
): Promise<void> {
  const random = seeded(time.now() / 1000);
  const query = (sql: string) => session.query(sql, [], signal);
  await query('SET synchronous_commit = off; SET jit = off; SET max_parallel_workers_per_gather = 0');
  const resultOf = async (search: string, scans: readonly string[]): Promise<string> => {
    await query(
      ['seqscan', 'indexscan', 'indexonlyscan', 'bitmapscan']
        .map((one) => `SET enable_${one} = ${scans.includes(one)}`)
        .join('; '),
    );
    return JSON.stringify(await query(search));
  };
  for (const end = time.now() + ms * 1e6; time.now() < end;) {
    const table = `searched_${randomUUID().slice(0, 8)}`;
    const [name, type] = random.pick(Object.entries(TYPES));
    const sent: string[] = [];
    const send = (sql: string) => (sent.push(sql), query(sql));
    await send(`CREATE TABLE ${table} (id int, a ${name}, b ${name}) WITH (fillfactor = 50)`);
    for (let left = random.below(3); left > 0; left--) await send(changeOf(table, type, random));
    await send(indexOn(table, type, majorVersionOf(settings), random));
    for (let i = 0; i < CHANGES_PER_TABLE * SEARCHES_PER_CHANGE; i++) {
      if (i % SEARCHES_PER_CHANGE === 0) await send(changeOf(table, type, random));
      const search = `SELECT count(*), sum(hashtext(a::text)) FROM ${table} WHERE ${conditionOf(type, random)}`;
      const scans = random.pick([['bitmapscan'], ['bitmapscan', 'indexscan', 'indexonlyscan']]);
      const [found, expected] = [await resultOf(search, scans), await resultOf(search, ['seqscan'])];
      if (found !== expected)
        throw wrongResult(
          `${search} returned ${found} through an index, but ${expected} without it, after ${sent.join('; ')}`,
        );
    }
  }
}
