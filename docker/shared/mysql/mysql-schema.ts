/** Varies and checks the workload's table in MySQL and MariaDB. */
import { type Node, type Settings, type SystemContext, type SystemOption, Violation } from 'labrys';
import { namesOf, requireAgreement } from '../stored-data/agreement.ts';
import { ballastOption } from '../stored-data/ballast.ts';
import { GENERATED_COLUMNS } from './mysql-forms.ts';
import {
  checkScratchTables,
  CREATE_PREDICTIONS,
  changeScratchTables,
} from './random-commands/scratch-tables.ts';
import { sendsRandomCommands } from '../stored-data/random-commands.ts';
import { ballastStatements, checkBallast } from '../sql/sql-ballast.ts';
import type { Query, Session } from '../sql/sql-session.ts';
import { columnsOf, pausesOption, tableOf, type WorkloadTable } from '../sql/sql-variations.ts';

/** How long the final check changes scratch tables, in ms. */
const RANDOM_COMMANDS_MS = 2000;

/** The options that a swarm varies. None of them should affect any guarantee. */
export const schemaOptions: Readonly<Record<string, SystemOption>> = {
  pauses: pausesOption,
  ballast: ballastOption,
  partitions: {
    about: 'how the workload’s table is partitioned by its key',
    default: 'none',
    choices: ['none', 'hash'],
    variations: ['none', 'none', 'hash'],
  },
  constraints: {
    about: 'triggers: each change of a row also writes an audit log',
    default: 'none',
    choices: ['none', 'triggers'],
    variations: ['none', 'none', 'triggers'],
  },
  covering: {
    about: 'on: a unique index includes the values, so every write changes it, and reads may use it',
    default: 'off',
    choices: ['off', 'on'],
    variations: ['off', 'off', 'on'],
  },
  'row-format': {
    about: 'how InnoDB stores the rows of the workload’s table',
    default: 'dynamic',
    choices: ['dynamic', 'redundant', 'compressed'],
    variations: ['dynamic', 'dynamic', 'redundant', 'compressed'],
  },
};

/** Returns a table expression with the numbers below `count`, which must be a power of ten. */
function numbers(count: number): string {
  const digit = `(${Array.from({ length: 10 }, (_, i) => `SELECT ${i} AS digit`).join(' UNION ALL ')})`;
  const places = Array.from({ length: `${count}`.length - 1 }, (_, i) => i);
  return `(SELECT ${places.map((i) => `${10 ** i} * d${i}.digit`).join(' + ')} AS n
    FROM ${places.map((i) => `${digit} AS d${i}`).join(', ')} ORDER BY n) AS numbers`;
}

const hashOf = (table: WorkloadTable, prefix = ''): string =>
  `CRC32(CONCAT_WS('/', ${columnsOf(table)
    .map((column) => prefix + column)
    .join(', ')}))`;

/** Returns all columns of a table, for the definition of an index. An index can hold only the beginning of a list. */
export const indexedColumnsOf = (table: WorkloadTable): string =>
  columnsOf(table)
    .join(', ')
    .replace(/elements$/, '$&(100)');

/** Returns the statements that adapt the workload's table to the options and the forms of a test. */
export function variedSchema(workload: string, settings: Settings): readonly string[] {
  const table = tableOf(workload);
  const ballast = ballastStatements(table, settings, numbers);
  if (table === undefined) return ballast;
  const { name, key } = table;
  const { options, forms = [] } = settings;
  const { partitions, constraints, 'row-format': format = 'dynamic' } = options;
  const log = (prefix: string, change: number): string => `(${hashOf(table, prefix)}, ${change})`;
  // Galera's servers run without accounts, and then replicate a trigger only if it names its definer.
  const trigger = (event: string, rows: string): string =>
    `CREATE DEFINER = root@localhost TRIGGER audit_${event} AFTER ${event} ON ${name} FOR EACH ROW
      IF ${event === 'DELETE' ? 'OLD' : 'NEW'}.${key} NOT LIKE 'ballast-%' THEN INSERT INTO audit (hash, amount) VALUES ${rows}; END IF`;
  return [
    ...(format === 'dynamic' ? [] : [`ALTER TABLE ${name} ROW_FORMAT = ${format}`]),
    ...(partitions === 'hash' ? [`ALTER TABLE ${name} PARTITION BY KEY (${key}) PARTITIONS 3`] : []),
    ...Object.entries(GENERATED_COLUMNS).flatMap(([form, { column, type, storage, of }]) =>
      forms.includes(form)
        ? [
            `ALTER TABLE ${name} ADD ${column} ${type} AS (${of(key)}) ${storage}`,
            `CREATE INDEX ${column} ON ${name} (${column})`,
          ]
        : [],
    ),
    ...ballast,
    CREATE_PREDICTIONS,
    ...(options['covering'] === 'on'
      ? [`CREATE UNIQUE INDEX covering ON ${name} (${indexedColumnsOf(table)})`]
      : []),
    ...(constraints === 'triggers'
      ? [
          'CREATE TABLE audit (id bigint PRIMARY KEY AUTO_INCREMENT, hash bigint, amount int)',
          trigger('INSERT', log('NEW.', 1)),
          trigger('UPDATE', `${log('OLD.', -1)}, ${log('NEW.', 1)}`),
          trigger('DELETE', log('OLD.', -1)),
        ]
      : []),
  ];
}

/** Returns the number of rows in a table expression and the sum of their hashes, as a phrase. */
async function digestOf(
  query: Query,
  table: WorkloadTable,
  from = `${table.name} FORCE INDEX (PRIMARY)`,
): Promise<string> {
  const [row] = await query(
    `SELECT COUNT(*) AS found, COALESCE(SUM(${hashOf(table)}), 0) AS total FROM ${from}`,
  );
  return `${String(row?.['found'])} rows with the checksum ${String(row?.['total'])}`;
}

/**
 * Checks a table in one snapshot, so clients may go on changing it. Throws a {@link Violation} if the filler rows are
 * wrong, or if an index or the audit log disagrees with the table.
 *
 * @param session a session at repeatable read
 */
export async function checkTable(session: Session, table: WorkloadTable, signal: AbortSignal): Promise<void> {
  const { name, key } = table;
  await session.transaction(async (query) => {
    await checkBallast(query, table);
    const expected = await digestOf(query, table);
    for (const row of await query(`SHOW INDEX FROM ${name} WHERE seq_in_index = 1`)) {
      const [index, column] = [String(row['Key_name']), String(row['Column_name'])];
      const found = await digestOf(
        query,
        table,
        `${name} FORCE INDEX (${index}) WHERE ${column} >= ${column === 'hashed' ? 0 : "''"}`,
      );
      if (found !== expected)
        throw new Violation(
          `in one snapshot of ${name}, the index ${index} has ${found}, but the table has ${expected}`,
        );
    }
    if ((await query("SHOW TABLES LIKE 'audit'")).length === 0) return;
    const { length } = await query(`SELECT 1 FROM (SELECT hash, amount FROM audit
        UNION ALL SELECT ${hashOf(table)}, -1 FROM ${name} WHERE ${key} NOT LIKE 'ballast-%') AS changes
      GROUP BY hash HAVING SUM(amount) <> 0`);
    if (length > 0)
      throw new Violation(`in ${name}, ${length} rows disagree with the audit log that their triggers wrote`);
  }, signal);
}

/**
 * Returns a {@link System.verify} that checks the workload's table and the scratch tables on every server, and compares
 * the servers.
 *
 * @param open opens a session at repeatable read, whose reads wait until the server has caught up
 */
export const verifierOf =
  (open: (node: Node, context: SystemContext) => Promise<Session>) =>
  async (nodes: readonly Node[], context: SystemContext, workload: string): Promise<string | undefined> => {
    const table = tableOf(workload);
    if (table === undefined) return undefined;
    const { signal } = context;
    using opened = new DisposableStack();
    const sessionWith = async (node: Node) => opened.adopt(await open(node, context), (one) => one.close());
    const servers: { node: Node; session: Session; query: Query }[] = [];
    for (const node of nodes) {
      const session = await sessionWith(node);
      const query: Query = (sql) => session.query(sql, [], signal);
      servers.push({ node, session, query });
      await checkTable(session, table, signal);
      await checkIntegrity(query, table.name, node);
    }
    await requireAgreement(table.name, nodes, context, () =>
      Promise.all(servers.map(({ query }) => digestOf(query, table))),
    );
    if (sendsRandomCommands(context.settings)) {
      const flags = await Promise.all(
        servers.map(({ query }) => query('SELECT 1 FROM DUAL WHERE @@read_only')),
      );
      const primary = servers.find((_, i) => flags[i]?.length === 0);
      if (primary === undefined) throw new Error('no server accepts writes');
      await changeScratchTables(
        primary.session,
        await sessionWith(primary.node),
        RANDOM_COMMANDS_MS,
        context,
      );
      for (const { node, query } of servers)
        for (const name of await checkScratchTables(await sessionWith(node), node.name, signal))
          await checkIntegrity(query, name, node);
    }
    return `${table.name} on ${namesOf(nodes)}`;
  };

async function checkIntegrity(query: Query, table: string, node: Node): Promise<void> {
  const messages = (await query(`CHECK TABLE ${table}`)).map((row) => String(row['Msg_text']));
  if (messages.some((message) => /corrupt|entries, should be/i.test(message)))
    throw new Violation(`CHECK TABLE ${table} at ${node.name} reported: ${messages.join('; ')}`);
}
