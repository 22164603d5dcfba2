/**
 * Interleaves two transactions on a tiny table in a fixed order, for which the manual's chapter on transaction isolation
 * predicts the result. The table, the statements and their plans are random. Under load, a statement meets a concurrent
 * change only by chance, and it concerns only one row.
 */
import { randomUUID } from 'node:crypto';
import { type Random, seeded, type SystemContext } from 'labrys';
import { wrongResult } from '../../../shared/stored-data/random-commands.ts';
import type { Query, Row, Session } from '../../../shared/sql/sql-session.ts';
import { majorVersionOf } from '../forms.ts';

/** The ids of the rows. `amount` is initially the same as the id. */
const IDS = [1, 2, 3, 4, 5, 6];
const RACES_PER_TABLE = 15;
const PLAN_NODES = [
  'seqscan',
  'indexscan',
  'bitmapscan',
  'nestloop',
  'hashjoin',
  'mergejoin',
  'material',
  'hashagg',
];
const COLUMNS = [
  'id int NOT NULL',
  'amount int',
  'note int',
  'total int GENERATED ALWAYS AS (amount + note) STORED',
];

type Item = Readonly<{ id: number; amount: number; note: number }>;
/** An assignment and its effect on a row. Without an assignment, the row is deleted. */
type Change = readonly [set: string | undefined, apply: (row: Item) => Item | undefined];

const changesBy = (n: number): readonly Change[] => [
  [`amount = t.amount + ${n}`, (row) => ({ ...row, amount: row.amount + n })],
  [`note = t.note + t.amount`, (row) => ({ ...row, note: row.note + row.amount })],
  [
    `(amount, note) = (SELECT t.amount + 2, t.note + ${n})`,
    ({ id, amount, note }) => ({ id, amount: amount + 2, note: note + n }),
  ],
  // This may move the row to another partition.
  [`id = t.id + ${100 * n}`, (row) => ({ ...row, id: row.id + 100 * n })],
  [undefined, () => undefined],
];

const headOf = (set: string | undefined, target = 'raced'): string =>
  set ? `UPDATE ${target} AS t SET ${set}` : `DELETE FROM ${target} AS t`;

const textOf = (rows: readonly (Row | undefined)[]): string =>
  rows
    .flatMap((row) => (row ? `(${[row['id'], row['amount'], row['note']].join()})` : []))
    .toSorted()
    .join(' ');

/** The partition and the child table have their columns in another order than their parent. */
const LAYOUTS = {
  plain: `CREATE TABLE raced (${COLUMNS.join()}, PRIMARY KEY (id))`,
  partitioned: `CREATE TABLE raced (${COLUMNS.join()}, PRIMARY KEY (id)) PARTITION BY RANGE (id);
    CREATE TABLE low (${COLUMNS.toReversed().join()}); ALTER TABLE raced ATTACH PARTITION low FOR VALUES FROM (0) TO (4);
    CREATE TABLE high PARTITION OF raced DEFAULT`,
  inherited: `CREATE TABLE raced (${COLUMNS.join()}, PRIMARY KEY (id));
    CREATE TABLE low (${COLUMNS.toReversed().join()}, PRIMARY KEY (id)); ALTER TABLE low INHERIT raced`,
};
const LEAVES = { plain: ['raced'], partitioned: ['low', 'high'], inherited: ['raced', 'low'] };

interface Shape {
  readonly layout: keyof typeof LAYOUTS;
  readonly index: string;
  /** Whether a trigger runs before each change, which makes the server lock and recheck the row in another place. */
  readonly before: boolean;
  /** Whether an audit log is written by row triggers, or by statement triggers from their transition tables. */
  readonly audit: 'none' | 'rows' | 'statements';
}

function schemaOf({ layout, index, before, audit }: Shape): readonly string[] {
  const define = (name: string, body: string): string =>
    `CREATE FUNCTION ${name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; END $$`;
  const log = (row: string, sign: number): string =>
    `INSERT INTO audit SELECT ${row}.id, ${row}.amount, ${row}.note, ${sign}`;
  const [removed, added] =
    audit === 'rows'
      ? [log('OLD', -1), log('NEW', 1)]
      : [`${log('gone', -1)} FROM gone`, `${log('come', 1)} FROM come`];
  const onRows = (name: string, when: string): readonly string[] =>
    LEAVES[layout].map(
      (leaf) =>
        `CREATE TRIGGER ${name} ${when} INSERT OR UPDATE OR DELETE ON ${leaf} FOR EACH ROW EXECUTE FUNCTION ${name}()`,
    );
  const transitions = {
    INSERT: 'NEW TABLE come',
    UPDATE: 'OLD TABLE gone NEW TABLE come',
    DELETE: 'OLD TABLE gone',
  };
  return [
    LAYOUTS[layout],
    ...LEAVES[layout].map((leaf) => `CREATE INDEX ON ${leaf} USING ${index}`),
    'CREATE VIEW shown WITH (security_barrier) AS SELECT note, amount, id FROM raced WHERE id > 0',
    'CREATE TABLE numbers (wanted int PRIMARY KEY); INSERT INTO numbers SELECT generate_series(1, 9)',
    'CREATE TABLE audit (id int, amount int, note int, sign int)',
    define('pass', "IF TG_OP = 'DELETE' THEN RETURN OLD; END IF; RETURN NEW"),
    define(
      'log',
      `IF TG_OP <> 'INSERT' THEN ${removed}; END IF; IF TG_OP <> 'DELETE' THEN ${added}; END IF; RETURN NULL`,
    ),
    ...(before ? onRows('pass', 'BEFORE') : []),
    ...(audit === 'rows' ? onRows('log', 'AFTER') : []),
    ...Object.entries(audit === 'statements' ? transitions : {}).map(
      ([event, tables]) =>
        `CREATE TRIGGER log_${event} AFTER ${event} ON raced REFERENCING ${tables} EXECUTE FUNCTION log()`,
    ),
  ];
}

const resetOf = ({ layout }: Shape): string => `DELETE FROM raced;
  INSERT INTO ${layout === 'plain' ? 'raced' : 'low'} (id, amount, note) SELECT n, n, 0 FROM generate_series(1, 3) AS n;
  INSERT INTO raced SELECT n, n, 0 FROM generate_series(4, 6) AS n;
  DELETE FROM audit; INSERT INTO audit SELECT id, amount, note, 1 FROM raced`;

/** Returns a table expression whose column `wanted` has the given ids. `UNION ALL` is known to lose updates. */
const sourceOf = (ids: readonly number[], random: Random): string =>
  `${random.pick([
    `(VALUES (${ids.join('), (')}))`,
    `unnest(ARRAY[${ids.join()}])`,
    `(SELECT * FROM numbers WHERE wanted IN (${ids.join()}))`,
    `(SELECT DISTINCT * FROM numbers WHERE wanted IN (${ids.join()}))`,
    `(WITH kept AS MATERIALIZED (TABLE numbers) SELECT * FROM kept WHERE wanted IN (${ids.join()}))`,
  ])} AS given (wanted)`;

const conditionOf = (ids: readonly number[], random: Random, source = sourceOf(ids, random)): string =>
  random.pick([
    `id IN (${ids.join()})`,
    `(${ids.map((id) => `id = (SELECT ${id})`).join(' OR ')})`,
    `ARRAY[id] && ARRAY[${ids.join()}]`,
    `id IN (SELECT wanted FROM ${source})`,
    `EXISTS (SELECT FROM ${source} WHERE wanted = id OFFSET 0)`,
  ]);

interface Statement {
  readonly sql: string;
  /** Whether the statement changes or locks a row. It must hold in the snapshot, and again for the latest version. */
  readonly selects: (row: Item) => boolean;
  readonly apply: Change[1];
  /** The ids that the statement inserts if they are absent. */
  readonly inserts?: readonly number[];
  readonly returnsRows?: true;
}

function statementOf({ shape: { layout, audit }, changes, version, random }: Race): Statement {
  const ids = random.shuffle([...IDS, 7]).slice(0, 1 + random.below(6));
  const [set, apply] = random.pick(changes(10));
  const [test, passes] = random.pick<readonly [string, (row: Item) => boolean]>([
    ['true', () => true],
    ['t.amount IN (2, 4, 6)', ({ amount }) => [2, 4, 6].includes(amount)],
    ['t.amount < (SELECT 5)', ({ amount }) => amount < 5],
  ]);
  const isWanted = ({ id }: Item): boolean => ids.includes(id);
  const selects = (row: Item): boolean => isWanted(row) && passes(row);
  const target = random.pick(['raced', 'raced', 'shown']);
  // Even the last release of version 13 skips rows if a table with children is joined with a subquery.
  const source =
    version < 14 && layout !== 'plain'
      ? `unnest(ARRAY[${ids.join()}]) AS given (wanted)`
      : sourceOf(ids, random);
  const [head, where] = [headOf(set, target), `WHERE ${conditionOf(ids, random, source)} AND ${test}`];
  const joined = `${source} WHERE id = wanted AND ${test}`;
  const change = random.pick([`${head} ${where}`, `${head} ${set ? 'FROM' : 'USING'} ${joined}`]);
  const lock = `FOR ${random.pick(['UPDATE', 'NO KEY UPDATE', 'SHARE'])} OF t`;
  const choices: Statement[] = [
    { sql: change, selects, apply },
    { sql: `WITH changed AS (${change} RETURNING t.*) TABLE changed`, selects, apply, returnsRows: true },
    {
      sql: `SELECT t.* FROM ${target} AS t ${random.pick([where, `, ${joined}`])} ${lock}`,
      selects,
      apply: (row) => row,
      returnsRows: true,
    },
  ];
  if (layout !== 'inherited' && set?.startsWith('id') === false)
    choices.push({
      sql: `INSERT INTO ${target} AS t (id, amount, note) SELECT wanted, 0, 0 FROM ${source} ON CONFLICT (id) DO UPDATE SET ${set} WHERE ${test}`,
      selects: isWanted,
      apply: (row) => (passes(row) ? apply(row) : row),
      inserts: ids,
    });
  // A `MERGE` into a partitioned table is known to omit rows from the transition tables.
  if (version < 15 || (layout === 'partitioned' && audit === 'statements')) return random.pick(choices);
  const merge = `MERGE INTO ${version >= 17 ? target : 'raced'} AS t USING ${source} ON id = wanted WHEN MATCHED AND ${test} THEN ${set ? `UPDATE SET ${set}` : 'DELETE'}`;
  const complete: Statement = {
    sql: `${merge} WHEN MATCHED THEN UPDATE SET note = -1 WHEN NOT MATCHED THEN INSERT (id, amount, note) VALUES (wanted, 0, 0)`,
    selects: isWanted,
    apply: (row) => (selects(row) ? apply(row) : { ...row, note: isWanted(row) ? -1 : -2 }),
    inserts: ids,
  };
  choices.push({ sql: merge, selects, apply }, complete);
  // With an `INSERT` action, this statement is known to insert a row of nulls after a concurrent deletion.
  if (version >= 17)
    choices.push({
      apply: complete.apply,
      sql: `${merge} WHEN MATCHED THEN UPDATE SET note = -1 WHEN NOT MATCHED BY SOURCE THEN UPDATE SET note = -2`,
      selects: () => true,
    });
  return random.pick(choices);
}

/** Runs a transaction once, with random plans. Returns false after a serialization failure, which is always allowed. */
type Transact = (isolation: string, act: (query: Query) => Promise<unknown>) => Promise<boolean>;

interface Race {
  readonly first: Transact;
  readonly second: Transact;
  /** Uses the session of `first`, outside of its transactions. */
  readonly query: Query;
  readonly shape: Shape;
  readonly changes: typeof changesBy;
  readonly version: number;
  readonly random: Random;
}

/** Waits briefly, and returns a row if the session that asks blocks another one. */
const BLOCKED =
  'SELECT pg_sleep(0.001); SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))';

/** Lets a statement wait for a transaction that has changed some of its rows. Returns what is wrong, if anything. */
async function recheck(race: Race): Promise<string | undefined> {
  const { first, second, query, shape, changes, random } = race;
  const { sql, selects, apply, inserts = [], returnsRows } = statementOf(race);
  const isolation = random.below(5) > 0 || sql.startsWith('INSERT') ? 'READ COMMITTED' : 'REPEATABLE READ';
  const rows = IDS.map((id) => ({ id, amount: id, note: 0 })).map((old) => ({
    old,
    latest: old as Item | undefined,
  }));
  let returned: readonly Row[] = [];
  let waiting = Promise.resolve(false);
  const hasCommitted = await first('READ COMMITTED', async (send) => {
    for (let left = 1 + random.below(3); left > 0; left--) {
      const [ids, [set, change]] = [random.shuffle(IDS).slice(0, 2), random.pick(changes(1))];
      const where = `WHERE id IN (${ids.join()})`;
      if (random.below(4) === 0)
        await send(`SELECT FROM raced ${where} FOR ${random.pick(['KEY SHARE', 'SHARE', 'UPDATE'])}`);
      const isUndone = random.below(5) === 0;
      if (isUndone || random.below(3) === 0) await send('SAVEPOINT attempt');
      await send(`${headOf(set)} ${where}`);
      if (isUndone) await send('ROLLBACK TO attempt');
      else
        for (const row of rows)
          if (row.latest && ids.includes(row.latest.id)) row.latest = change(row.latest);
    }
    const progress = { hasEnded: false };
    waiting = second(isolation, async (other) => (returned = await other(sql))).finally(
      () => (progress.hasEnded = true),
    );
    waiting.catch(() => {});
    while (!progress.hasEnded) if ((await send(BLOCKED)).length > 0) break;
  });
  const isApplied = await waiting;
  if (!hasCommitted) return undefined;
  if (
    isApplied &&
    isolation === 'REPEATABLE READ' &&
    rows.some(({ old, latest }) => selects(old) && latest !== old)
  )
    return 'a statement at repeatable read ignored a concurrent change of its row';
  const left = rows.flatMap(({ latest }) => latest ?? []);
  const selected = rows.flatMap(({ old, latest }) =>
    isApplied && latest && selects(old) && selects(latest) ? latest : [],
  );
  const added = inserts
    .filter((id) => isApplied && !left.some((row) => row.id === id))
    .map((id) => ({ id, amount: 0, note: 0 }));
  const expected = textOf([...left.map((row) => (selected.includes(row) ? apply(row) : row)), ...added]);
  const stored = await query('TABLE raced');
  if (textOf(stored) !== expected) return `the table has ${textOf(stored)} instead of ${expected}`;
  if (stored.some(({ amount, note, total }) => total !== Number(amount) + Number(note)))
    return 'a generated column has a wrong value';
  const output = textOf(selected.map((row) => apply(row) ?? row));
  if (returnsRows && textOf(returned) !== output)
    return `a statement returned [${textOf(returned)}] instead of [${output}]`;
  const count = selected.length + added.length;
  if (!sql.startsWith('INSERT') && returned.length !== count)
    return `a statement counted ${returned.length} rows instead of ${count}`;
  if (shape.audit === 'none') return undefined;
  const logged = textOf(
    await query('SELECT id, amount, note FROM audit GROUP BY 1, 2, 3 HAVING sum(sign) <> 0'),
  );
  return logged === expected ? undefined : `the triggers logged ${logged} instead of ${expected}`;
}

/** Lets each of two serializable transactions change what the other reads, so that at most one may commit. */
async function writeSkew({ first, second, random }: Race): Promise<string | undefined> {
  const [a, b] = random.shuffle([...IDS, 7, 8, 9]) as [number, number];
  const stepsOf = (send: Query, read: number, written: number) => {
    // A search for a range of row addresses is left out, because it is known to allow write skew.
    const test = random.pick([conditionOf([read], random), `amount = ${read}`, `id + 0 = ${read}`]);
    const write = IDS.includes(written)
      ? `${headOf(random.pick([undefined, 'id = id + 100, amount = 100']))} WHERE id = ${written}`
      : `INSERT INTO raced VALUES (${written}, ${written}, 0) ${random.pick(['', 'ON CONFLICT DO NOTHING'])}`;
    return [`SELECT count(*) FROM raced WHERE ${test}`, write].map((sql) => () => send(sql));
  };
  let hasCommitted = false;
  const haveBoth = await first('SERIALIZABLE', async (send) => {
    const steps = random.shuffle(stepsOf(send, a, b));
    const late = steps.splice(random.below(3));
    // This takes the snapshot.
    await send('SELECT 1');
    hasCommitted = await second('SERIALIZABLE', async (other) => {
      for (const step of random.shuffle([...steps, ...stepsOf(other, b, a)])) await step();
    });
    if (hasCommitted) for (const step of late) await step();
  });
  return haveBoth && hasCommitted ? 'two serializable transactions committed a write skew' : undefined;
}

/**
 * Runs races for about `ms`, each table in a new schema, and throws a `Violation` if one has a wrong result. The
 * sessions are of no further use, because their settings change.
 */
export async function checkRaces(
  one: Session,
  two: Session,
  ms: number,
  { settings, time, signal }: SystemContext,
): Promise<void> {
  const [random, version] = [seeded(time.now() / 1000), majorVersionOf(settings)];
  // Each call uses only some kinds of change, so that a bug in one kind does not always hide the others.
  const kinds = random.shuffle([...changesBy(1).keys()]).slice(0, 3);
  const changes = (n: number) => changesBy(n).filter((_, i) => kinds.includes(i));
  const sent: string[] = [];
  const transactIn =
    (session: Session, who: string): Transact =>
    async (isolation, act) => {
      const disabled = PLAN_NODES.filter(() => random.below(3) === 0).map(
        (node) => `; SET LOCAL enable_${node} = off`,
      );
      let attempts = 0;
      await session.transaction(async (query) => {
        if (++attempts > 1) return;
        const send: Query = (sql) => {
          if (sql !== BLOCKED) sent.push(`${who}: ${sql}`);
          return query(sql);
        };
        await send(`SET TRANSACTION ISOLATION LEVEL ${isolation}${disabled.join('')}`);
        await act(send);
      }, signal);
      sent.push(`${who}: ${attempts === 1 ? 'COMMIT' : 'ROLLBACK'}`);
      return attempts === 1;
    };
  const query: Query = (sql) => one.query(sql, [], signal);
  const [first, second] = [transactIn(one, 'T1'), transactIn(two, 'T2')];
  for (const end = time.now() + ms * 1e6; time.now() < end;) {
    const schema = `races_${randomUUID().slice(0, 8)}`;
    const shape: Shape = {
      layout: random.pick(['plain', 'partitioned', 'inherited'] as const),
      // GiST is left out, because it is known to allow write skew.
      index: random.pick([
        'btree (amount)',
        'btree (id DESC)',
        'hash (amount)',
        'brin (amount)',
        'gin ((ARRAY[id]))',
      ]),
      before: random.below(2) === 0,
      audit: random.pick(['none', 'rows', 'statements'] as const),
    };
    for (const session of [one, two])
      await session.query(
        `SET search_path = ${schema}; SET synchronous_commit = off; SET jit = off;
        SET lock_timeout = 10000; SET idle_in_transaction_session_timeout = 10000; SET max_parallel_workers_per_gather = 0`,
        [],
        signal,
      );
    await query([`CREATE SCHEMA ${schema}`, ...schemaOf(shape)].join('; '));
    for (let i = 0; i < RACES_PER_TABLE; i++) {
      await query(resetOf(shape));
      sent.length = 0;
      const problem = await (i % 5 === 4 ? writeSkew : recheck)({
        first,
        second,
        query,
        shape,
        changes,
        version,
        random,
      });
      if (problem)
        throw wrongResult(
          `in ${schema}.raced ${JSON.stringify(shape)}, ${problem}, after ${sent.join('; ')}`,
        );
    }
  }
}
