import type { AdminOperation, Node, SystemContext } from 'labrys';
import { tablesInUse } from '../sql-variations.ts';
import type { Row } from '../sql-session.ts';
import { connectTo } from './connection.ts';

/**
 * How long a non-blocking maintenance command is run repeatedly, in ms. A single execution is not enough, because only
 * a few transactions overlap each phase of the command.
 */
const REPEAT_MS = 3_000;

/**
 * The time after which the server cancels a maintenance command, in ms. Labrys stops waiting for a command after 10 s,
 * but closing the session does not stop the command, which could then block clients for the rest of the test.
 */
const STATEMENT_TIMEOUT_MS = 8_000;

type Ask = (sql: string) => Promise<readonly Row[]>;

interface TableCommand {
  readonly about: string;
  readonly statements: (table: string) => readonly string[];
  /**
   * How to confirm that the statements took effect. `name` identifies a table property that the statements change, and
   * `query` returns the SQL that selects this property as the column `state`.
   */
  readonly probe: readonly [name: string, query: (table: string) => string];
  /** True if clients can use the table while the statements run. */
  readonly isOnline?: true;
}

const ofTable = (column: string) => (table: string) =>
  `SELECT ${column}::text AS state FROM pg_class WHERE oid = '${table}'::regclass`;
const INDEX_FILE: TableCommand['probe'] = [
  'the file of its primary key',
  (table) => ofTable('relfilenode')(`${table}_pkey`),
];

/**
 * The commands that administrators run on a live database. `TRUNCATE` and the forms of `ALTER TABLE` that rewrite the
 * table are omitted, because [they are not MVCC-safe](https://www.postgresql.org/docs/current/mvcc-caveats.html).
 */
export const admin: Readonly<Record<string, AdminOperation>> = {
  'reindex-concurrently': onTables({
    about: 'rebuild the indexes of the workload’s table while clients use it',
    statements: (table) => [`REINDEX TABLE CONCURRENTLY ${table}`],
    probe: INDEX_FILE,
    isOnline: true,
  }),
  vacuum: onTables({
    about: 'remove dead rows from the workload’s table, freeze the others, and update its statistics',
    statements: (table) => [`VACUUM (FREEZE, ANALYZE) ${table}`],
    probe: ['its oldest unfrozen transaction', ofTable('relfrozenxid')],
    isOnline: true,
  }),
  'vacuum-full': onTables({
    about: 'rewrite the workload’s table and its indexes, while clients wait',
    statements: (table) => [`VACUUM FULL ${table}`],
    probe: ['its file', ofTable('relfilenode')],
  }),
  'alter-table': onTables({
    about: 'add a column to the workload’s table, and drop it again',
    statements: (table) => [
      `ALTER TABLE ${table} ADD IF NOT EXISTS added int DEFAULT 1`,
      `ALTER TABLE ${table} DROP added`,
    ],
    probe: ['its highest column number', ofTable('relnatts')],
  }),
};

function onTables({ about, statements, probe: [stateName, probe], isOnline }: TableCommand): AdminOperation {
  return {
    about,
    atLeader: true,
    run: (at, context) =>
      inSession(at, context, async (ask) => {
        await ask(`SET statement_timeout = ${STATEMENT_TIMEOUT_MS}`);
        const effects: string[] = [];
        const end = context.time.now() + REPEAT_MS * 1e6;
        for (const { name } of await tablesInUse(ask)) {
          const stateOf = async (): Promise<string> => String((await ask(probe(name)))[0]?.['state']);
          const before = await stateOf();
          const run = async (): Promise<boolean> => {
            for (const statement of statements(name)) await ask(statement);
            return true;
          };
          await run();
          // If a repetition of the command fails, stop without throwing. The earlier executions have taken effect, so
          // the history must still show that the command ran.
          while (isOnline && context.time.now() < end) if (!(await run().catch(() => false))) break;
          const after = await stateOf();
          if (after !== before) effects.push(`${name}: ${stateName} changed from ${before} to ${after}`);
        }
        if (effects.length === 0) throw new Error(`no table has changed ${stateName}`);
        return effects.join('; ');
      }),
  };
}

/**
 * Rolls back the prepared transactions that are more than a second old, as a transaction manager would after losing its
 * client. Otherwise, these transactions would hold their locks forever. If the client turns out to be merely slow, its
 * `COMMIT PREPARED` fails.
 */
export async function rollBackAbandoned(node: Node, context: SystemContext): Promise<string | undefined> {
  if (context.settings.options['two-phase'] !== 'on') return undefined;
  return await inSession(node, context, async (ask) => {
    // Also match transactions with a timestamp in the future, because a fault may have set the clock back.
    const rows = await ask(`SELECT quote_literal(gid) AS id FROM pg_prepared_xacts
      WHERE NOT pg_is_in_recovery() AND prepared NOT BETWEEN now() - interval '1 s' AND now() + interval '1 s'`);
    for (const { id } of rows) await ask(`ROLLBACK PREPARED ${String(id)}`);
    return rows.length === 0 ? undefined : `ROLLBACK PREPARED for abandoned transactions: ${rows.length}`;
  });
}

async function inSession<T>(
  node: Node,
  { signal }: SystemContext,
  act: (ask: Ask) => Promise<T>,
): Promise<T> {
  const session = await connectTo(node.address('sql'), 'read committed', signal);
  try {
    return await act((sql) => session.query(sql, [], signal));
  } finally {
    session.close();
  }
}
