import { type AdminOperation, deadline } from 'labrys';
import { ignoreUnlessViolation } from '../ballast.ts';
import { checkTable } from '../mysql-schema.ts';
import { connectTo } from '../mysql-session.ts';
import { amidBulkChanges } from '../sql-ballast.ts';
import { tablesInUse, type WorkloadTable } from '../sql-variations.ts';
import type { Row } from '../sql-session.ts';
import { ADMIN } from './clients.ts';

type Ask = (sql: string) => Promise<readonly Row[]>;

/** The time after the start of a command at which the check of its result is abandoned, in ms. */
const CHECKED_MS = 15_000;

/**
 * Maintenance commands that an administrator would run on a live database. They are sent to the primary. If there are
 * several primaries, they are skipped, because Group Replication cannot alter a table on one server while clients write
 * to it on another.
 */
export const admin: Readonly<Record<string, AdminOperation>> = {
  optimize: onTables('rebuild the workload’s table while clients use it', async (ask, { name }) => {
    const idOf = async (): Promise<string> => {
      const [row] = await ask(
        `SELECT MAX(table_id) AS id FROM information_schema.innodb_tables WHERE name = 'test/${name}' OR name LIKE 'test/${name}#%'`,
      );
      return String(row?.['id']);
    };
    const before = await idOf();
    await ask(`OPTIMIZE TABLE ${name}`);
    const after = await idOf();
    if (after === before) throw new Error(`${name} was not rebuilt`);
    return `${name}: its InnoDB id changed from ${before} to ${after}`;
  }),
  'alter-table': onTables(
    'add an index to the workload’s table while clients use it, or drop the index that was added last time',
    async (ask, { name, key }) => {
      const hasIndex = async (): Promise<boolean> =>
        (await ask(`SHOW INDEX FROM ${name} WHERE key_name = 'added'`)).length > 0;
      const had = await hasIndex();
      await ask(`ALTER TABLE ${name} ${had ? 'DROP INDEX added' : `ADD INDEX added (${key})`}, LOCK = NONE`);
      if ((await hasIndex()) === had) throw new Error(`the indexes of ${name} have not changed`);
      return `${name}: the index was ${had ? 'dropped' : 'added'}`;
    },
  ),
  'add-column': onTables(
    'add a column to the workload’s table, instantly if the server can, or drop the column that was added last time',
    async (ask, { name }) => {
      const hasColumn = async (): Promise<boolean> =>
        (await ask(`SHOW COLUMNS FROM ${name} LIKE 'extra'`)).length > 0;
      const had = await hasColumn();
      await ask(`ALTER TABLE ${name} ${had ? 'DROP extra' : 'ADD extra int DEFAULT 1'}`);
      if ((await hasColumn()) === had) throw new Error(`the columns of ${name} have not changed`);
      return `${name}: the column was ${had ? 'dropped' : 'added'}`;
    },
  ),
};

/**
 * Returns an admin operation that applies `change` to every table that the workload uses, amid bulk changes, and checks the
 * table afterward.
 *
 * @param change changes one table, and returns a description of the observed effect
 */
function onTables(
  about: string,
  change: (ask: Ask, table: WorkloadTable) => Promise<string>,
): AdminOperation {
  return {
    about,
    atLeader: true,
    async run(at, context) {
      const { time, signal } = context;
      using checked = deadline(time, CHECKED_MS, signal);
      using sessions = new DisposableStack();
      const open = async (isolation: string) => {
        const one = sessions.adopt(await connectTo(ADMIN, at, { options: { isolation } }, signal), (opened) =>
          opened.close(),
        );
        await one.query('USE test', [], signal);
        return one;
      };
      const [session, other] = [await open('repeatable-read'), await open('read-committed')];
      const ask: Ask = (sql) => session.query(sql, [], signal);
      // Limit the wait for the table's lock, because all later statements queue behind this command. The default limit
      // is a year.
      await ask('SET lock_wait_timeout = 2');
      const effects: string[] = [];
      for (const table of await tablesInUse(ask)) {
        effects.push(await amidBulkChanges(other, table, context, () => change(ask, table)));
        // The next command might repair any damage, so look for it now.
        await checkTable(session, table, checked.signal).catch(ignoreUnlessViolation);
      }
      return effects.join('; ');
    },
  };
}
