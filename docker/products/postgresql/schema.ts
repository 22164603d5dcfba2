/** Sets up the workload's table as the options in `variations.ts` and the enabled forms require. */
import type { Node, Settings, SystemContext } from 'labrys';
import { ballastStatements } from '../../shared/sql/sql-ballast.ts';
import type { Query } from '../../shared/sql/sql-session.ts';
import { columnsOf, type WorkloadTable } from '../../shared/sql/sql-variations.ts';
import { SCHEMA } from './clients.ts';
import { connectTo } from './connection.ts';
import { ballastIn, majorVersionOf } from './forms.ts';
import { enabledIndexes } from './indexes.ts';

/** The database that receives a copy of the workload's table if the option `subscription` is set. */
export const SUBSCRIBER = 'subscriber';

/** A new row in this table shows how far a standby or the subscriber has caught up. */
const MARKERS = 'CREATE TABLE markers (number bigserial PRIMARY KEY)';

/** The bounds of the partitions for each value of the option `partitions`. The workloads' keys are `x0`, `x1`, and so on. */
const BOUNDS: Readonly<Record<string, readonly string[]>> = {
  hash: [0, 1, 2].map((remainder) => `FOR VALUES WITH (MODULUS 3, REMAINDER ${remainder})`),
  range: [
    "FOR VALUES FROM (MINVALUE) TO ('ballast-10004500')",
    "FOR VALUES FROM ('ballast-10004500') TO ('x2')",
    'DEFAULT',
  ],
};

/** Returns the statements that create the tables, without the rows, indexes and constraints that options add. */
function tablesOf(table: WorkloadTable | undefined, { options }: Settings): readonly string[] {
  const statements = [...SCHEMA, MARKERS];
  if (table === undefined) return statements;
  const { name, key } = table;
  const { padding = '0', partitions = 'none' } = options;
  // Plain storage prevents the padding from being compressed.
  if (padding !== '0')
    statements.push(
      `ALTER TABLE ${name} ADD padding text DEFAULT repeat('.', ${Number(padding)})`,
      `ALTER TABLE ${name} ALTER padding SET STORAGE PLAIN`,
    );
  if (partitions !== 'none')
    statements.push(
      `ALTER TABLE ${name} RENAME TO original`,
      `CREATE TABLE ${name} (LIKE original INCLUDING ALL) PARTITION BY ${partitions} (${key})`,
      'DROP TABLE original',
      ...(BOUNDS[partitions] ?? []).map(
        (bounds, i) => `CREATE TABLE ${name}_${i} PARTITION OF ${name} ${bounds}`,
      ),
    );
  return statements;
}

/** Returns the tables that store the rows of a table, which are either its partitions or the table itself. */
export async function leavesOf(query: Query, { name }: WorkloadTable): Promise<readonly string[]> {
  const rows = await query(
    `SELECT inhrelid::regclass::text AS name FROM pg_inherits WHERE inhparent = '${name}'::regclass`,
  );
  return rows.length === 0 ? [name] : rows.map((row) => String(row['name']));
}

/** Returns an expression for a hash of the data in a row. `prefix` qualifies the columns, as in `NEW.`. */
export const hashOf = (table: WorkloadTable, prefix = ''): string =>
  `hashtext(ROW(${columnsOf(table)
    .map((column) => prefix + column)
    .join(', ')})::text)`;

/** Returns the statements for the option `constraints`. Their effects are checked in `verify.ts`. */
function constraintsOf(
  table: WorkloadTable,
  leaves: readonly string[],
  { options }: Settings,
): readonly string[] {
  const { name, key, subkey } = table;
  const primaryKey = subkey === undefined ? [key] : [key, subkey];
  const define = (trigger: string, body: string): string =>
    `CREATE FUNCTION ${trigger}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ${body} END'`;
  // The triggers skip filler rows, because they would make bulk changes slow.
  const attach = (trigger: string, when: string, event: string): readonly string[] =>
    leaves.map(
      (leaf) => `CREATE TRIGGER ${trigger}_${event} ${when} ${event} ON ${leaf} FOR EACH ROW
        WHEN (${event === 'DELETE' ? 'OLD' : 'NEW'}.${key} NOT LIKE 'ballast-%') EXECUTE FUNCTION ${trigger}()`,
    );
  switch (options['constraints']) {
    case 'triggers':
      return [
        'CREATE TABLE audit (hash int, change int)',
        // A trigger that runs before a change locks the row earlier than the change itself would.
        define('pass', "RETURN CASE TG_OP WHEN ''DELETE'' THEN OLD ELSE NEW END;"),
        define(
          'audit',
          `IF TG_OP <> ''INSERT'' THEN INSERT INTO audit VALUES (${hashOf(table, 'OLD.')}, -1); END IF;
          IF TG_OP <> ''DELETE'' THEN INSERT INTO audit VALUES (${hashOf(table, 'NEW.')}, 1); END IF;
          RETURN NULL;`,
        ),
        ...['INSERT', 'UPDATE', 'DELETE'].flatMap((event) => [
          ...attach('pass', 'BEFORE', event),
          ...attach('audit', 'AFTER', event),
        ]),
      ];
    case 'foreign-keys':
      return [
        'CREATE TABLE parents (id int PRIMARY KEY)',
        'INSERT INTO parents VALUES (1)',
        `ALTER TABLE ${name} ADD parent int REFERENCES parents DEFERRABLE INITIALLY DEFERRED`,
        `ALTER TABLE ${name} ALTER parent SET DEFAULT 1`,
        `CREATE TABLE children AS SELECT ${primaryKey.join(', ')} FROM ${name} WITH NO DATA`,
        `CREATE INDEX ON children (${primaryKey.join(', ')})`,
        `ALTER TABLE children ADD FOREIGN KEY (${primaryKey.join(', ')}) REFERENCES ${name} ON UPDATE CASCADE ON DELETE CASCADE`,
        define(
          'adopt',
          `INSERT INTO children VALUES (${primaryKey.map((one) => `NEW.${one}`).join(', ')}); RETURN NULL;`,
        ),
        ...attach('adopt', 'AFTER', 'INSERT'),
      ];
    case 'exclusion':
      return leaves.map(
        (
          leaf,
        ) => `ALTER TABLE ${leaf} ADD EXCLUDE ((${primaryKey.map((one) => `${one}::text`).join(" || '/' || ")}) WITH =)
          WHERE (${key} NOT LIKE 'ballast-%') DEFERRABLE INITIALLY DEFERRED`,
      );
    default:
      return [];
  }
}

/**
 * Creates the tables, the filler rows, the indexes, the constraints and the subscription.
 *
 * @param query must use the only session with the database, because a database that others use cannot be copied
 */
export async function createSchema(
  query: Query,
  primary: Node,
  table: WorkloadTable | undefined,
  context: SystemContext,
): Promise<void> {
  const { settings } = context;
  const { options } = settings;
  const runAll = async (statements: readonly string[]): Promise<void> => {
    for (const statement of statements) await query(statement);
  };
  const isSubscribed = table !== undefined && (options['subscription'] ?? 'off') !== 'off';
  // The database exists already if the nodes have started from their initial data.
  if (
    isSubscribed &&
    (await query('SELECT 1 FROM pg_database WHERE datname = $1', [SUBSCRIBER])).length === 0
  )
    await query(`CREATE DATABASE ${SUBSCRIBER} TEMPLATE postgres`);
  await runAll([
    ...tablesOf(table, settings),
    ...ballastStatements(
      table && ballastIn(table, settings),
      settings,
      (count) => `generate_series(0, ${count - 1}) AS n`,
    ),
  ]);
  if (table === undefined) return;
  const { name, key, value } = table;
  const leaves = await leavesOf(query, table);
  const hasAmcheck = (await query("SELECT 1 FROM pg_available_extensions WHERE name = 'amcheck'")).length > 0;
  await runAll([
    ...(hasAmcheck ? ['CREATE EXTENSION amcheck'] : []),
    ...enabledIndexes(settings, majorVersionOf(settings)).map(
      ([, { definition }]) => `CREATE INDEX ON ${name} USING ${definition(`${key}::text`)}`,
    ),
    // A list may grow too large for an index.
    ...(options['covering'] === 'on' && value !== 'elements'
      ? [`CREATE INDEX ON ${name} (${key}) INCLUDE (${columnsOf(table).slice(1).join(', ')})`]
      : []),
    ...constraintsOf(table, leaves, settings),
    // A page is pruned as soon as it is fuller than this, in percent.
    ...(options['thresholds'] === 'small'
      ? leaves.map((leaf) => `ALTER TABLE ${leaf} SET (fillfactor = 30)`)
      : []),
  ]);
  if (isSubscribed) await subscribe(query, primary, table, leaves, context);
}

/** Starts the logical replication of a table. The initial copy is not awaited, so that it overlaps the load. */
async function subscribe(
  query: Query,
  primary: Node,
  table: WorkloadTable,
  leaves: readonly string[],
  { settings, signal }: SystemContext,
): Promise<void> {
  const version = majorVersionOf(settings);
  const { subscription, 'two-phase': twoPhase } = settings.options;
  const [isStreaming, isLate] = [subscription === 'streaming', subscription === 'late'];
  // The timeouts that suit the clients would interrupt the replication.
  const untimed = (what: string): readonly string[] =>
    ['lock_timeout', 'idle_in_transaction_session_timeout'].map((name) => `ALTER ${what} SET ${name} = 0`);
  for (const statement of [
    'CREATE ROLE sender LOGIN SUPERUSER',
    ...untimed('ROLE sender'),
    ...untimed(`DATABASE ${SUBSCRIBER}`),
    ...(version >= 13 ? ["ALTER ROLE sender SET logical_decoding_work_mem = '64kB'"] : []),
    // If changes are published under the name of a partitioned table, the subscriber has to find the partitions itself.
    isStreaming && version >= 14
      ? `CREATE PUBLICATION copied FOR TABLE markers, ${table.name} WITH (publish_via_partition_root = true)`
      : `CREATE PUBLICATION copied FOR TABLE ${['markers', ...(isLate ? [] : leaves)].join(', ')}`,
    // A subscription cannot create its slot itself if the publisher is the same server.
    "SELECT pg_create_logical_replication_slot('copied', 'pgoutput')",
  ])
    await query(statement);
  const parameters = [
    'create_slot = false',
    ...(isStreaming && version >= 14
      ? [`streaming = ${version >= 16 ? 'parallel' : 'on'}`, 'binary = true']
      : []),
    // Version 15 has this parameter too, but a bug in Debian's 15.18 could leave a swarm undecided. See README.md.
    // A subscription that has it cannot copy a table that is added later.
    ...(twoPhase === 'on' && version >= 17 && !isLate ? ['two_phase = true'] : []),
  ];
  const [host, port] = (primary.member ?? primary).address('sql').split(':');
  await runAtSubscriber(primary, signal, [
    ...tablesOf(table, settings),
    // The copy needs every column that the original has at any time.
    `ALTER TABLE ${table.name} ADD parent int, ADD added int`,
    `CREATE SUBSCRIPTION copied CONNECTION 'host=${host} port=${port} user=sender dbname=postgres'
        PUBLICATION copied WITH (${parameters.join(', ')})`,
  ]);
}

/**
 * If the option `subscription` is `late`, adds the workload's table to the publication, and has the subscriber copy it.
 * Calling this function again does no harm, so a later call completes one that a fault has interrupted.
 */
export async function publishLate(
  query: Query,
  primary: Node,
  table: WorkloadTable,
  { settings, signal }: SystemContext,
): Promise<void> {
  if (settings.options['subscription'] !== 'late') return;
  await query(`ALTER PUBLICATION copied SET TABLE markers, ${(await leavesOf(query, table)).join(', ')}`);
  await runAtSubscriber(primary, signal, ['ALTER SUBSCRIPTION copied REFRESH PUBLICATION']);
}

async function runAtSubscriber(
  primary: Node,
  signal: AbortSignal,
  statements: readonly string[],
): Promise<void> {
  const session = await connectTo(primary.address('sql'), 'read committed', signal, {
    database: SUBSCRIBER,
    connectMs: 10_000,
  });
  try {
    for (const statement of statements) await session.query(statement, [], signal);
  } finally {
    session.close();
  }
}
