/** The maintenance commands that an administrator would run on a live MySQL or MariaDB database. */
import { type AdminOperation, deadline, type Random, seeded, Violation } from 'labrys';
import { ignoreUnlessViolation } from '../stored-data/ballast.ts';
import { changeScratchTables } from './random-commands/scratch-tables.ts';
import { checkTable, indexedColumnsOf } from './mysql-schema.ts';
import { connectTo, type MysqlProduct } from './mysql-session.ts';
import { sendsRandomCommands } from '../stored-data/random-commands.ts';
import { amidBulkChanges } from '../sql/sql-ballast.ts';
import { tablesInUse, type WorkloadTable } from '../sql/sql-variations.ts';
import type { Row } from '../sql/sql-session.ts';

type Ask = (sql: string) => Promise<readonly Row[]>;

/** The time after the start of a command at which the check of its result is abandoned, in ms. */
const CHECKED_MS = 15_000;

/** How long scratch tables are changed after each command, in ms. They must then survive the faults that follow. */
const RANDOM_COMMANDS_MS = 1000;

interface TableCommand {
  readonly about: string;
  /** Changes one table, and returns a description of the observed effect. */
  readonly change: (ask: Ask, table: WorkloadTable, random: Random) => Promise<string>;
}

const COMMANDS: Readonly<Record<string, TableCommand>> = {
  optimize: {
    about: 'rebuild the workload’s table while clients use it',
    async change(ask, { name }) {
      const isMariadb = (await ask("SELECT 1 FROM DUAL WHERE version() LIKE '%MariaDB%'")).length > 0;
      const idOf = async (): Promise<string> => {
        const [row] = await ask(
          `SELECT MAX(table_id) AS id FROM information_schema.innodb_${isMariadb ? 'sys_' : ''}tables WHERE name = 'test/${name}' OR name LIKE 'test/${name}#%'`,
        );
        return String(row?.['id']);
      };
      const before = await idOf();
      await ask(`OPTIMIZE TABLE ${name}`);
      const after = await idOf();
      if (after === before) throw new Error(`${name} was not rebuilt`);
      return `${name}: its InnoDB id changed from ${before} to ${after}`;
    },
  },
  'alter-table': {
    about:
      'add an index to the workload’s table while clients use it, or drop the index that was added last time',
    async change(ask, table, random) {
      const { name, key } = table;
      const index = random.pick([`INDEX added (${key})`, `INDEX added (${indexedColumnsOf(table)} DESC)`]);
      const hasIndex = async (): Promise<boolean> =>
        (await ask(`SHOW INDEX FROM ${name} WHERE key_name = 'added'`)).length > 0;
      const had = await hasIndex();
      await ask(`ALTER TABLE ${name} ${had ? 'DROP INDEX added' : `ADD ${index}`}, LOCK = NONE`);
      if ((await hasIndex()) === had) throw new Error(`the indexes of ${name} have not changed`);
      return `${name}: the index was ${had ? 'dropped' : 'added'}`;
    },
  },
  'add-column': {
    about:
      'add a column to the workload’s table, instantly if the server can, or drop the column that was added last time',
    async change(ask, { name, key }, random) {
      const hasColumn = async (): Promise<boolean> =>
        (await ask(`SHOW COLUMNS FROM ${name} LIKE 'extra'`)).length > 0;
      const had = await hasColumn();
      if (had && (await ask(`SELECT 1 FROM ${name} WHERE NOT extra <=> 1 LIMIT 1`)).length > 0)
        throw new Violation(`a row of ${name} has lost the default value of an added column`);
      const position = random.pick(['', 'FIRST', `AFTER ${key}`]);
      await ask(`ALTER TABLE ${name} ${had ? 'DROP extra' : `ADD extra int DEFAULT 1 ${position}`}`);
      if ((await hasColumn()) === had) throw new Error(`the columns of ${name} have not changed`);
      return `${name}: the column was ${had ? 'dropped' : 'added'}`;
    },
  },
};

/** Returns the {@link System.admin} of a product. `atLeader` says whether only the primary accepts the commands. */
export const adminOf = (
  product: MysqlProduct,
  { atLeader }: { readonly atLeader: boolean },
): Readonly<Record<string, AdminOperation>> =>
  Object.fromEntries(
    Object.entries(COMMANDS).map(([name, command]) => [name, { ...onTables(product, command), atLeader }]),
  );

/**
 * Returns an admin operation that applies `change` to every table that the workload uses, amid bulk changes, and checks the
 * table afterward.
 */
function onTables(product: MysqlProduct, { about, change }: TableCommand): AdminOperation {
  return {
    about,
    async run(at, context) {
      const { time, signal } = context;
      using checked = deadline(time, CHECKED_MS, signal);
      using sessions = new DisposableStack();
      const open = async (isolation: string) => {
        const one = sessions.adopt(
          await connectTo(product, at, { options: { isolation } }, signal),
          (opened) => opened.close(),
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
        effects.push(
          await amidBulkChanges(other, table, context, () => change(ask, table, seeded(time.now() / 1000))),
        );
        // The next command might repair any damage, so look for it now.
        await checkTable(session, table, checked.signal).catch(ignoreUnlessViolation);
      }
      if (sendsRandomCommands(context.settings))
        await changeScratchTables(other, session, RANDOM_COMMANDS_MS, {
          ...context,
          signal: checked.signal,
        }).catch(ignoreUnlessViolation);
      return effects.join('; ');
    },
  };
}
