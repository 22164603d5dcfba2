/** Checks that every way of reading the workload's table gives the same result, and that its storage is intact. */
import { type Node, type Random, type Settings, type SystemContext, Violation } from 'labrys';
import { ignoreUnlessViolation } from '../../shared/stored-data/ballast.ts';
import { sendsRandomCommands } from '../../shared/stored-data/random-commands.ts';
import { checkBallast, expectedCountOf } from '../../shared/sql/sql-ballast.ts';
import type { Query, Session } from '../../shared/sql/sql-session.ts';
import { tableOf, type WorkloadTable } from '../../shared/sql/sql-variations.ts';
import { connectTo } from './connection.ts';
import { ballastIn, majorVersionOf } from './forms.ts';
import { conditionOf, enabledIndexes, type KeyIndex } from './indexes.ts';
import { checkRaces } from './random-commands/races.ts';
import { hashOf, leavesOf, publishLate, SUBSCRIBER } from './schema.ts';
import { checkSearches } from './random-commands/searches.ts';

/** How long a standby may take to catch up at the end, in ms. */
const CATCH_UP_MS = 10_000;
/** How long a cursor may wait for a command, in ms. The command may itself be waiting for the cursor's lock. */
const CURSOR_MS = 1000;
const OPEN_MS = 5_000;
/** How long the final check runs races and searches, in ms. */
const [RACES_MS, SEARCHES_MS] = [3000, 1500];
/** How many of the workload's keys, and how many keys of filler rows, are looked up one by one in each index. */
const SAMPLE = { keys: 100, filler: 20 };

/** The most rows that a check reads in random order. */
const MAX_RANDOM_READS = 20_000;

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

type NamedIndex = readonly [form: string, index: KeyIndex];

/** A way to read all rows of a table: its name, the table expression, the planner's kinds of scan, and parallel workers. */
type Scan = readonly [way: string, from: string, kinds: readonly string[], workers?: number];

function scansOf({ name, key }: WorkloadTable): readonly Scan[] {
  const inOrder = `${name} WHERE ${key} >= ''`;
  return [
    ['a parallel scan', name, ['seqscan'], 1],
    ['a parallel index scan', inOrder, ['indexscan', 'indexonlyscan'], 1],
    [
      'a backward index scan',
      `(SELECT * FROM ${inOrder} ORDER BY ${key} DESC OFFSET 0) AS found`,
      ['indexscan'],
    ],
    ['a bitmap scan', inOrder, ['bitmapscan'], 1],
    ['a complete sample', `${name} TABLESAMPLE BERNOULLI (100)`, SCANS],
    ['a scan of row addresses', `${name} WHERE ctid >= '(0,0)'`, []],
  ];
}

function inSnapshot(
  session: Session,
  signal: AbortSignal,
  act: (query: Query) => Promise<void>,
): Promise<void> {
  return session.transaction(async (query) => {
    await query(
      'SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET LOCAL idle_in_transaction_session_timeout = 10000',
    );
    await prefer(query, ['seqscan']);
    await act(query);
  }, signal);
}

/**
 * Checks a table in one snapshot, so clients may go on changing it. Throws a {@link Violation} if the filler rows are
 * wrong, if an index disagrees with a sequential scan, or if `amcheck` finds damage.
 *
 * @param random if given, only one kind of scan and one additional index are compared with the table. During the load, the
 * check must be short, because its snapshot keeps dead rows from being removed.
 */
export function checkTable(
  session: Session,
  table: WorkloadTable,
  { settings, signal }: SystemContext,
  random?: Random,
): Promise<void> {
  const some = <T>(all: readonly T[]): readonly T[] => random?.shuffle(all).slice(0, 1) ?? all;
  return inSnapshot(session, signal, async (query) => {
    await checkBallast(query, ballastIn(table, settings));
    await compareWays(
      query,
      table,
      some(scansOf(table)),
      some(enabledIndexes(settings, majorVersionOf(settings))),
    );
    await prefer(query, SCANS);
    await checkConstraints(query, table);
    await runAmcheck(query, table, settings);
  });
}

/**
 * Throws a {@link Violation} if the index `name` disagrees with its table, which must have no partitions. If possible,
 * `amcheck` looks for every row in the index.
 */
export function checkIndex(
  session: Session,
  table: WorkloadTable,
  name: string,
  index: NamedIndex,
  signal: AbortSignal,
): Promise<void> {
  return inSnapshot(session, signal, async (query) => {
    if (index[1].definition(table.key).startsWith('btree') && (await hasAmcheck(query)))
      await query(`SELECT bt_index_check('${name}', true)`);
    else await compareWays(query, table, [], [index]);
  });
}

/**
 * Opens a cursor over the filler rows, and keeps it open while `command` runs, for at most {@link CURSOR_MS}. Throws a
 * {@link Violation} unless the cursor returns as many rows as its snapshot has.
 */
export async function underCursor(
  session: Session,
  { name, key }: WorkloadTable,
  { time, signal }: SystemContext,
  random: Random,
  command: () => Promise<unknown>,
): Promise<void> {
  const kinds = random.pick([['seqscan'], ['indexscan', 'indexonlyscan'], ['bitmapscan']]);
  let running: Promise<unknown> | undefined;
  await inSnapshot(session, signal, async (query) => {
    const slices = await query('SELECT version FROM ballast_versions');
    const expected = expectedCountOf(slices);
    await prefer(query, kinds);
    await query(
      `DECLARE filler CURSOR FOR SELECT FROM ${name} WHERE ${key} BETWEEN 'ballast-' AND 'ballast-9'`,
    );
    const first = await query('MOVE filler');
    await Promise.race([(running ??= command()).catch(() => {}), time.sleep(CURSOR_MS)]);
    const found = first.length + (await query('MOVE ALL FROM filler')).length;
    if (found !== expected)
      throw new Violation(
        `a cursor that used ${kinds.at(-1)} found ${found} filler rows in ${name}, instead of ${expected}`,
      );
  }).catch(ignoreUnlessViolation);
  await (running ?? command());
}

/** Compares scans and indexes with a sequential scan, which the planner must prefer at first. */
async function compareWays(
  query: Query,
  table: WorkloadTable,
  scans: readonly Scan[],
  indexes: readonly NamedIndex[],
): Promise<void> {
  const { name, key } = table;
  const differs = (way: string, found: string, expected: string): Violation =>
    new Violation(
      `in one snapshot of ${name}, ${way} found ${found}, but a sequential scan found ${expected}`,
    );
  const ofAll = await digestOf(query, table);
  // A plain scan of such an index visits the pages in random order, which can take a minute if they do not fit in the cache.
  const affordable = Number.parseInt(ofAll) > MAX_RANDOM_READS ? ['bitmapscan'] : ['bitmapscan', 'indexscan'];
  const ofIndexes = indexes.flatMap(([form, { findsAll }]) =>
    findsAll
      ? affordable.map((kind): Scan => [
          `a scan ${form}`,
          `${name} WHERE ${findsAll(`${key}::text`)}`,
          [kind],
        ])
      : [],
  );
  const byDistance = indexes.flatMap(([form, { distance }]): Scan[] =>
    distance
      ? [
          [
            `a nearest-neighbor scan ${form}`,
            `(SELECT * FROM ${name} ORDER BY ${distance(`${key}::text`)} OFFSET 0) AS found`,
            ['indexscan'],
          ],
        ]
      : [],
  );
  for (const [way, from, kinds, workers] of [...scans, ...ofIndexes, ...byDistance]) {
    await prefer(query, kinds, workers);
    const found = await digestOf(query, table, from);
    if (found !== ofAll) throw differs(way, found, ofAll);
    // A count needs no values, so it may rely on the visibility map instead of visiting the rows.
    const count = Number((await query(`SELECT count(*) FROM ${from}`))[0]?.['count']);
    if (count !== Number.parseInt(ofAll)) throw differs(way, `${count} rows`, ofAll);
  }
  if (indexes.length === 0) return;
  await prefer(query, ['seqscan']);
  const sampleOf = (test: string, count: number): string =>
    `(SELECT ${key} AS key FROM ${name} WHERE ${key} ${test} GROUP BY 1 ORDER BY random() LIMIT ${count})`;
  const sample = await query(
    `${sampleOf("NOT LIKE 'ballast-%'", SAMPLE.keys)} UNION ALL ${sampleOf("LIKE 'ballast-%00'", SAMPLE.filler)}`,
  );
  const keys = [sample.map((row) => row['key'])];
  const ofSample = await digestOf(query, table, `${name} WHERE ${key} IN (SELECT unnest($1::text[]))`, keys);
  await prefer(query, ['indexscan', 'bitmapscan']);
  for (const [form, index] of indexes) {
    const lookUp = `SELECT * FROM ${name} WHERE ${conditionOf(index, key, 'wanted')} OFFSET 0`;
    const found = await digestOf(
      query,
      table,
      `unnest($1::text[]) AS given (wanted), LATERAL (${lookUp}) AS found`,
      keys,
    );
    if (found !== ofSample) throw differs(`a search ${form}`, found, ofSample);
  }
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

const hasAmcheck = async (query: Query): Promise<boolean> =>
  (await query("SELECT 1 FROM pg_extension WHERE extname = 'amcheck'")).length > 0;

/** Runs the checks of `amcheck` that do not block writers. The check of an index reports damage as an error. */
async function runAmcheck(query: Query, table: WorkloadTable, settings: Settings): Promise<void> {
  if (!(await hasAmcheck(query))) return;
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

/** Promotes a standby that has caught up, and requires it to keep its rows, even after it has vacuumed them. */
async function checkPromotion(standby: Session, table: WorkloadTable, context: SystemContext): Promise<void> {
  const query: Query = (sql, values = []) => standby.query(sql, values, context.signal);
  const replayed = async () => (await query('SELECT pg_last_xact_replay_timestamp()::text AS at'))[0]?.['at'];
  const [last, before] = [await replayed(), await digestOf(query, table)];
  // A statement that waits for the promotion can block it with its own snapshot (findings/postgresql-promote-conflict.sh).
  await query('SELECT pg_promote(wait => false)');
  while ((await query('SELECT 1 WHERE pg_is_in_recovery()')).length > 0)
    await context.time.sleep(50, context.signal);
  await query(`VACUUM ${table.name}`);
  const after = await digestOf(query, table);
  // An operation that timed out long ago may have been committed in the meantime.
  if (after !== before && (await replayed()) === last)
    throw new Violation(`${table.name} had ${before} on a standby, but ${after} after its promotion`);
  await checkTable(standby, table, context);
}

/** Requires a snapshot to show the same rows in a session that imports it, as the workers of `pg_dump` do. */
export function checkExport(
  exporter: Session,
  importer: Session,
  table: WorkloadTable,
  signal: AbortSignal,
): Promise<void> {
  return inSnapshot(exporter, signal, async (query) => {
    const [row] = await query('SELECT quote_literal(pg_export_snapshot()) AS id');
    const expected = await digestOf(query, table);
    const found = await importer.transaction(async (other) => {
      await other(
        `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT ${String(row?.['id'])}`,
      );
      return await digestOf(other, table);
    }, signal);
    if (found !== expected)
      throw new Violation(
        `a snapshot of ${table.name} has ${expected}, but ${found} in a session that imported it`,
      );
  });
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
  await checkTable(primary, table, context);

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
  let successor: Session | undefined;
  for (const node of standbys) {
    const standby = await open(node);
    // A standby cannot catch up if the primary has removed the WAL that it needs.
    if (!(await compareWith(standby, `the standby ${node.name}`))) continue;
    await checkTable(standby, table, context);
    checked.push(node.name);
    successor = standby;
  }
  if ((settings.options['subscription'] ?? 'off') !== 'off') {
    await publishLate(queryOf(primary), first, table, context);
    const subscriber = await open(first, SUBSCRIBER);
    const copying = await queryOf(subscriber)("SELECT 1 FROM pg_subscription_rel WHERE srsubstate <> 'r'");
    if (copying.length > 0 || !(await compareWith(subscriber, 'the subscriber')))
      throw new Error(`the subscriber has not caught up; look for its errors in the log of ${first.name}`);
    checked.push('the subscriber');
  }
  // This comes late, so that it hides no damage, but before the promotion, which cannot be repeated after an error.
  if (sendsRandomCommands(settings)) {
    await checkSearches(await open(first), SEARCHES_MS, context);
    await checkRaces(await open(first), await open(first), RACES_MS, context);
  }
  if (successor && settings.options['promotion'] === 'on') {
    await checkPromotion(successor, table, context);
    checked.push('a promoted standby');
  }
  return `${table.name} on ${checked.join(', ')}`;
}
