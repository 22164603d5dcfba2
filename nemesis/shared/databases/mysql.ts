import { connect as connectSocket } from 'node:net';
import { createConnection, escapeId } from 'mysql2/promise';
import type { DatabaseLogin } from '../../../harness/fault.ts';
import { parseAddress } from '../../../harness/support/sockets.ts';
import {
  busyTables,
  type Conflicts,
  GATHER_MS,
  halfOf,
  NO_CONFLICTS,
  type OpenRival,
  REQUEST_MS,
  type Rival,
  type RivalContext,
} from './rival.ts';

/** The server records the time of a table's latest write in whole seconds. */
const STATISTICS_MS = 1100;
/** The errors with which the server ends a rival's own statement after a conflict or a long wait. */
const LOST = new Set(['ER_LOCK_DEADLOCK', 'ER_LOCK_WAIT_TIMEOUT', 'ER_CHECKREAD']);

const WRITES = `
  SELECT table_schema AS db, table_name AS name, unix_timestamp(update_time) AS latest
  FROM information_schema.tables
  WHERE engine = 'InnoDB' AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')`;

const PRIMARY_KEYS = `
  SELECT table_schema AS db, table_name AS name, column_name AS part
  FROM information_schema.statistics WHERE index_name = 'PRIMARY'`;

/** A query with 1,000 rows. */
const THOUSAND = `SELECT 1 FROM ${['a', 'b', 'c']
  .map((name) => `(${Array.from({ length: 10 }, (_, i) => `SELECT ${i}`).join(' UNION ')}) AS ${name}`)
  .join(', ')}`;

interface TableRow {
  readonly db: string;
  readonly name: string;
}
const nameOf = ({ db, name }: TableRow): string => `${escapeId(db, true)}.${escapeId(name, true)}`;

export const open: OpenRival = async (login, context) => {
  const session = await connect(login);
  try {
    const [server] = await session.query<{ isReadOnly: number }>('SELECT @@read_only AS isReadOnly');
    if (Number(server?.isReadOnly) !== 0) throw new Error('it is read-only');
    // MySQL would otherwise cache the times for a day. MariaDB has neither the cache nor the variable.
    await session.query('SET information_schema_stats_expiry = 0').catch(() => {});
    let rows: readonly (TableRow & { readonly latest: unknown })[] = [];
    const count = async () => {
      rows = await session.query(WRITES);
      return new Map(rows.map((row) => [nameOf(row), Number(row.latest)]));
    };
    const tables = await busyTables(count, STATISTICS_MS, context);
    const keys = Map.groupBy(await session.query<TableRow & { part: string }>(PRIMARY_KEYS), nameOf);
    const described = tables.map((name) => ({
      name,
      db: escapeId(rows.find((row) => nameOf(row) === name)?.db ?? '', true),
      key: keys.get(name)?.map(({ part }) => escapeId(part, true)) ?? [],
    }));
    return new MysqlRival(session, () => connect(login), described, context);
  } catch (error) {
    session.close();
    throw error;
  }
};

/** How often new rows are locked while the application's transactions gather, in milliseconds. */
const RELOCK_MS = 30;

/** A table, its database, and the columns of its primary key. All names are quoted. */
interface Table {
  readonly name: string;
  readonly db: string;
  readonly key: readonly string[];
}

class MysqlRival implements Rival {
  readonly #session: Session;
  readonly #connect: () => Promise<Session>;
  readonly #tables: readonly Table[];
  readonly #context: RivalContext;
  #locked: readonly Table[] = [];

  constructor(
    session: Session,
    another: () => Promise<Session>,
    tables: readonly Table[],
    context: RivalContext,
  ) {
    this.#session = session;
    this.#connect = another;
    this.#tables = tables;
    this.#context = context;
  }

  /** Takes the lock of `mysqldump`, which lets transactions begin and read, and stops them at a write. */
  async lock(): Promise<string> {
    this.#locked = halfOf(this.#tables, this.#context);
    const lock = (mode: string, seconds: number) =>
      this.#session
        .query(`SET lock_wait_timeout = ${seconds}`)
        .then(() =>
          this.#session.query(`LOCK TABLES ${this.#locked.map(({ name }) => `${name} ${mode}`).join(', ')}`),
        );
    // MySQL lets writers overtake a request for a read lock, so a busy table may have to be locked for readers too.
    await lock('READ', 1).catch(() => lock('WRITE', REQUEST_MS / 1000));
    return this.#locked.map(({ name }) => name.replaceAll('`', '')).join(', ');
  }

  async unlock(): Promise<void> {
    await this.#session.query('UNLOCK TABLES');
  }

  async blocksWrites(): Promise<boolean> {
    const other = await this.#connect();
    try {
      await other.query('SET lock_wait_timeout = 1');
      await other.query(`SELECT 1 FROM ${this.#locked[0]?.name} WHERE FALSE FOR UPDATE`);
      return false;
    } catch (error) {
      if (codeOf(error) === 'ER_LOCK_WAIT_TIMEOUT') return true;
      throw error;
    } finally {
      other.close();
    }
  }

  /**
   * Lets transactions wait for some rows, and then asks for all rows, including those that they have already locked.
   * InnoDB resolves each deadlock by rolling back the transaction that has written less, so this one first fills a
   * temporary table.
   */
  async compete(round: number): Promise<Conflicts> {
    const [session, { time }] = [this.#session, this.#context];
    await session.query(`USE ${this.#tables[0]?.db}`);
    await session.query(`CREATE TEMPORARY TABLE IF NOT EXISTS labrys_ballast (n INT) ENGINE = InnoDB`);
    // Even rounds lock scattered rows. Odd rounds lock one table with its gaps, which also stops inserts.
    const whole = round % 2 === 0 ? undefined : this.#tables[(round >> 1) % this.#tables.length];
    await session.query(`SET TRANSACTION ISOLATION LEVEL ${whole ? 'REPEATABLE READ' : 'READ COMMITTED'}`);
    await session.query('BEGIN');
    const before = await this.#countDeadlocks();
    try {
      await session.query(`INSERT INTO labrys_ballast ${THOUSAND}`);
      // The locks are taken repeatedly, because an application often changes the rows that it has just inserted.
      for (const end = time.now() + 2 * GATHER_MS * 1e6; time.now() < end; await time.sleep(RELOCK_MS))
        for (const table of whole ? [whole] : this.#tables.filter(({ key }) => key.length > 0))
          await this.#lockRows(
            table,
            whole ? 'TRUE' : `CRC32(CONCAT(${round}, ${table.key.join()})) % 3 = 0`,
          );
      for (const table of this.#tables) await this.#lockRows(table, 'TRUE');
      return { refused: (await this.#countDeadlocks()) - before, rewritten: 0 };
    } catch (error) {
      if (LOST.has(codeOf(error))) return NO_CONFLICTS;
      throw error;
    } finally {
      await session.query('ROLLBACK');
      await time.sleep(GATHER_MS);
    }
  }

  async close(): Promise<void> {
    this.#session.close();
  }

  async #lockRows({ name, key }: Table, condition: string): Promise<void> {
    const index = key.length > 0 ? 'FORCE INDEX (PRIMARY)' : '';
    await this.#session.query(`SELECT SUM(1) FROM ${name} ${index} WHERE ${condition} FOR UPDATE`);
  }

  /** Returns the server's count of deadlocks, or of all rollbacks if the account is not allowed to see the former. */
  async #countDeadlocks(): Promise<number> {
    const [row] = await this.#session
      .query<{ Value: unknown }>(
        "SELECT count AS Value FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'",
      )
      .catch(() => this.#session.query<{ Value: unknown }>("SHOW GLOBAL STATUS LIKE 'Handler_rollback'"));
    return Number(row?.Value);
  }
}

const codeOf = (error: unknown): string => (error as { readonly code?: string }).code ?? '';

interface Session {
  query<Row extends object = object>(text: string): Promise<readonly Row[]>;
  close(): void;
}

async function connect({ address, user, password }: DatabaseLogin): Promise<Session> {
  const socket = connectSocket({ ...parseAddress(address()), noDelay: true });
  const close = (): void => void socket.destroy();
  try {
    const client = await createConnection({
      user: user || 'root',
      password,
      // MySQL's default authentication encrypts the password with a key that the server sends. It is safe to trust that
      // key, because the network is private to the test.
      ...(password !== '' && { allowPublicKeyRetrieval: true }),
      stream: () => socket,
      connectTimeout: REQUEST_MS,
    });
    // Pending queries already reject with the error. The listener only keeps the error from crashing the process.
    client.on('error', () => undefined);
    const query = async <Row>(sql: string) =>
      (await client.query({ sql, timeout: 2 * REQUEST_MS }))[0] as Row[];
    await query(`SET lock_wait_timeout = ${REQUEST_MS / 1000}, innodb_lock_wait_timeout = 2`);
    return { query, close };
  } catch (error) {
    close();
    throw error;
  }
}
