/** Checks that every way of reading the workload's table gives the same result, and that its storage is intact. */
import { type Node, type Settings, type SystemContext, Violation } from 'labrys';
import { checkBallast } from '../sql-ballast.ts';
import type { Query, Session } from '../sql-session.ts';
import { tableOf, type WorkloadTable } from '../sql-variations.ts';
import { connectTo } from './connection.ts';
import { ballastIn, majorVersionOf } from './forms.ts';
import { conditionOf, enabledIndexes, type KeyIndex } from './indexes.ts';
import { hashOf, leavesOf, SUBSCRIBER } from './schema.ts';

/** How long a standby may take to catch up at the end, in ms. */
const CATCH_UP_MS = 10_000;
const OPEN_MS = 5_000;
/** How many of the workload's keys, and how many keys of filler rows, are looked up one by one in each index. */
const SAMPLE = { keys: 100, filler: 20 };

const SCANS = ['seqscan', 'indexscan', 'indexonlyscan', 'bitmapscan'];

/** Makes the planner use only the given kinds of scan for the rest of the transaction, in parallel if `workers` is set. */
async function prefer(query: Query, scans: readonly string[], workers = 0): Promise<void> {
  const settings = {
    ...Object.fromEntries(SCANS.map((scan) => [`enable_${scan}`, scans.includes(scan)])),
    max_parallel_workers_per_gather: workers,
    parallel_setup_cost: 0,
    parallel_tuple_cost: 0,
    min_parallel_table_scan_size: 0,
    min_parallel_index_scan_size: 0,
    jit: false,
  };
  const calls = Object.entries(settings).map(([name, value]) => `set_config('${name}', '${value}', true)`);
  await query(`SELECT ${calls.join(', ')}`);
}

/** Returns the number of rows in a table expression and the sum of their hashes, as a phrase. */
async function digestOf(
  query: Query,
  table: WorkloadTable,
  from = table.name,
  values: unknown[] = [],
): Promise<string> {
  const [row] = await query(
    `SELECT count(*), coalesce(sum(${hashOf(table)}), 0) AS sum FROM ${from}`,
    values,
  );
  return `${String(row?.['count'])} rows with the checksum ${String(row?.['sum'])}`;
}

/**
 * Checks a table in one snapshot, so clients may go on changing it. Throws a {@link Violation} if the filler rows are
 * wrong, if an index disagrees with a sequential scan, or if `amcheck` finds damage.
 *
 * @param indexes the indexes to compare in addition to the primary key
 * @param leaf if given, only `indexes` and `amcheck` are checked, and only in this table or partition
 */
export async function checkTable(
  session: Session,
  table: WorkloadTable,
  indexes: readonly (readonly [string, KeyIndex])[],
  { settings, signal }: SystemContext,
  leaf?: string,
): Promise<void> {
  const { key } = table;
  const name = leaf ?? table.name;
  await session.transaction(async (query) => {
    await query('SET TRANSACTION ISOLATION LEVEL REPEATABLE READ');
    await query('SET LOCAL idle_in_transaction_session_timeout = 10000');
    await prefer(query, ['seqscan']);
    if (leaf === undefined) await checkBallast(query, ballastIn(table, settings));
    const sampleOf = (test: string, count: number): string =>
      `(SELECT ${key} AS key FROM ${name} WHERE ${key} ${test} GROUP BY 1 ORDER BY random() LIMIT ${count})`;
    const sample = await query(
      `${sampleOf("NOT LIKE 'ballast-%'", SAMPLE.keys)} UNION ALL ${sampleOf("LIKE 'ballast-%00'", SAMPLE.filler)}`,
    );
    const keys = [sample.map((row) => row['key'])];
    const ofAll = await digestOf(query, table, name);
    const ofSample = await digestOf(query, table, `${name} WHERE ${key} = ANY ($1)`, keys);
    const compare = async (way: string, from: string, isSample = false): Promise<void> => {
      const [found, expected] = [
        await digestOf(query, table, from, isSample ? keys : []),
        isSample ? ofSample : ofAll,
      ];
      if (found !== expected)
        throw new Violation(
          `in one snapshot of ${name}, ${way} found ${found}, but a sequential scan found ${expected}`,
        );
    };
    const inOrder = `${name} WHERE ${key} >= ''`;
    const scans = [
      ['a parallel scan', name, ['seqscan'], 1],
      ['a parallel index scan', inOrder, ['indexscan', 'indexonlyscan'], 1],
      [
        'a backward index scan',
        `(SELECT * FROM ${inOrder} ORDER BY ${key} DESC OFFSET 0) AS found`,
        ['indexscan'],
        0,
      ],
      ['a bitmap scan', inOrder, ['bitmapscan'], 1],
    ] as const;
    for (const [way, from, kinds, workers] of leaf === undefined ? scans : []) {
      await prefer(query, kinds, workers);
      await compare(way, from);
    }
    for (const [form, index] of indexes) {
      const all = index.findsAll?.(`${key}::text`);
      for (const scan of all === undefined ? [] : ['bitmapscan', 'indexscan']) {
        await prefer(query, [scan]);
        await compare(`a scan ${form}`, `${name} WHERE ${all}`);
      }
      await prefer(query, ['indexscan', 'bitmapscan']);
      const lookUp = `SELECT * FROM ${name} WHERE ${conditionOf(index, key, 'wanted')} OFFSET 0`;
      await compare(
        `a search ${form}`,
        `unnest($1::text[]) AS given (wanted), LATERAL (${lookUp}) AS found`,
        true,
      );
    }
    await prefer(query, SCANS);
    if (leaf === undefined) await checkConstraints(query, table);
    await runAmcheck(query, { ...table, name }, settings);
  }, signal);
}

/** Checks what the triggers and the foreign keys of the option `constraints` have done. */
async function checkConstraints(query: Query, table: WorkloadTable): Promise<void> {
  const { name, key } = table;
  const own = `${name} WHERE ${key} NOT LIKE 'ballast-%'`;
  const primaryKey = [key, table.subkey ?? []].flat().join(', ');
  const rules = {
    audit: {
      problem: 'rows disagree with the audit log that their triggers wrote',
      sql: `SELECT 1 FROM (SELECT hash, change FROM audit UNION ALL SELECT ${hashOf(table)}, -1 FROM ${own}) AS changes
        GROUP BY hash HAVING sum(change) <> 0`,
    },
    children: {
      problem: 'rows have no child, or children have no row',
      sql: `(SELECT ${primaryKey} FROM ${own} EXCEPT TABLE children) UNION ALL (TABLE children EXCEPT SELECT ${primaryKey} FROM ${own})`,
    },
  };
  for (const [other, { problem, sql }] of Object.entries(rules)) {
    if ((await query(`SELECT 1 WHERE to_regclass('${other}') IS NOT NULL`)).length === 0) continue;
    const { length } = await query(sql);
    if (length > 0) throw new Violation(`in ${name}, ${length} ${problem}`);
  }
}

/** Runs the checks of `amcheck` that do not block writers. The check of an index reports damage as an error. */
async function runAmcheck(query: Query, table: WorkloadTable, settings: Settings): Promise<void> {
  if ((await query("SELECT 1 FROM pg_extension WHERE extname = 'amcheck'")).length === 0) return;
  for (const leaf of await leavesOf(query, table)) {
    const indexes = await query(`SELECT indexrelid FROM pg_index JOIN pg_class ON pg_class.oid = indexrelid
      WHERE indrelid = '${leaf}'::regclass AND indisvalid AND indisready AND relam = (SELECT oid FROM pg_am WHERE amname = 'btree')`);
    for (const { indexrelid } of indexes) await query('SELECT bt_index_check($1::oid, true)', [indexrelid]);
    if (majorVersionOf(settings) < 14) continue;
    const [damage] = await query(`SELECT blkno, msg FROM verify_heapam('${leaf}', on_error_stop => true)`);
    if (damage)
      throw new Violation(
        `amcheck found damage in block ${String(damage['blkno'])} of ${leaf}: ${String(damage['msg'])}`,
      );
  }
}

/** Checks the workload's table on every server, and compares each copy with the primary. See {@link System.verify}. */
export async function verify(
  nodes: readonly Node[],
  context: SystemContext,
  workload: string,
): Promise<string | undefined> {
  const table = tableOf(workload);
  if (table === undefined) return undefined;
  const { settings, time, signal } = context;
  const indexes = enabledIndexes(settings, majorVersionOf(settings));
  using opened = new DisposableStack();
  const open = async (node: Node, database?: string): Promise<Session> =>
    opened.adopt(
      await connectTo(node.address('sql'), 'read committed', signal, { database, connectMs: OPEN_MS }),
      (session) => session.close(),
    );
  const queryOf =
    (session: Session): Query =>
    (sql, values = []) =>
      session.query(sql, values, signal);
  const [first, ...standbys] = nodes as readonly [Node, ...Node[]];
  const primary = await open(first);
  await checkTable(primary, table, indexes, context);

  /** Returns false if the copy does not catch up. An operation that timed out long ago may still change the primary. */
  const compareWith = async (copy: Session, what: string): Promise<boolean> => {
    for (let differences = 0; ;) {
      const expected = await digestOf(queryOf(primary), table);
      const [marker] = await queryOf(primary)('INSERT INTO markers DEFAULT VALUES RETURNING number');
      const end = time.now() + CATCH_UP_MS * 1e6;
      while (
        (await queryOf(copy)('SELECT 1 FROM markers WHERE number = $1', [marker?.['number']])).length === 0
      ) {
        if (time.now() > end) return false;
        await time.sleep(50, signal);
      }
      const found = await digestOf(queryOf(copy), table);
      if (found === expected) return true;
      if (expected === (await digestOf(queryOf(primary), table)) && ++differences === 2)
        throw new Violation(
          `${what} has caught up, but its ${table.name} has ${found}, whereas the primary has ${expected}`,
        );
      await time.sleep(500, signal);
    }
  };
  const checked = [first.name];
  for (const node of standbys) {
    const standby = await open(node);
    // A standby cannot catch up if the primary has removed the WAL that it needs.
    if (!(await compareWith(standby, `the standby ${node.name}`))) continue;
    await checkTable(standby, table, indexes, context);
    checked.push(node.name);
  }
  if ((settings.options['subscription'] ?? 'off') !== 'off') {
    const subscriber = await open(first, SUBSCRIBER);
    const copying = await queryOf(subscriber)("SELECT 1 FROM pg_subscription_rel WHERE srsubstate <> 'r'");
    if (copying.length > 0 || !(await compareWith(subscriber, 'the subscriber')))
      throw new Error('the subscriber has not caught up');
    checked.push('the subscriber');
  }
  return `${table.name} on ${checked.join(', ')}`;
}
