import { Socket } from 'node:net';
// The package's entry point also loads the pool, which cannot be imported under Vitest's import conditions.
// @ts-expect-error The file has no type declarations.
import UntypedClient from 'pg/lib/client.js';
import type { Client } from 'pg';
import type { DatabaseLogin } from '../../../harness/fault.ts';
import { parseAddress } from '../../../harness/support/sockets.ts';
import {
  busyTables,
  type Conflicts,
  GATHER_MS,
  halfOf,
  NO_CONFLICTS,
  type OpenRival,
  PROBE_MS,
  REQUEST_MS,
  type Rival,
  type RivalContext,
} from './rival.ts';

/** A session reports its statistics about once a second. */
const STATISTICS_MS = 1200;
/** How many of a table's most recently written rows are locked or rewritten. */
const ROWS = 2000;
/** The SQLSTATE codes with which the server ends a rival's own transaction after a conflict or a long wait. */
const LOST = /^(40...|55P03|57014)$/;

/** The server's databases, and whether a session other than this one is connected to each. */
const DATABASES = `
  SELECT datname, numbackends > (datname = current_database())::int AS is_used
  FROM pg_stat_database JOIN pg_database USING (datname)
  WHERE datallowconn AND NOT datistemplate`;

/** Tables are identified by their qualified names, which the server quotes. */
const WRITES = `
  SELECT format('%I.%I', schemaname, relname) AS name, n_tup_ins + n_tup_upd + n_tup_del AS writes
  FROM pg_stat_user_tables
  WHERE has_table_privilege(relid, 'UPDATE') AND schemaname NOT LIKE 'pg\\_%'
    AND (SELECT relkind FROM pg_class WHERE oid = relid) = 'r'`;

/**
 * A column of each table that can be set to its own value without any side effect. That excludes tables with a trigger
 * or a rule, and all tables of a server whose changes are captured by logical decoding.
 */
const REWRITABLE = `
  SELECT DISTINCT ON (name) name, quote_ident(attname) AS column
  FROM unnest($1::text[]) AS name JOIN pg_attribute ON attrelid = name::regclass
  WHERE attnum > 0 AND NOT attisdropped AND attidentity = '' AND attgenerated = ''
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = attrelid AND tgconstraint = 0 AND tgtype & 16 > 0)
    AND NOT EXISTS (SELECT FROM pg_trigger JOIN pg_constraint c ON c.oid = tgconstraint WHERE tgrelid = attrelid AND contype = 't')
    AND NOT EXISTS (SELECT FROM pg_rewrite WHERE ev_class = attrelid)
    AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_type = 'logical')
  ORDER BY name, attnum`;

/** The tables that are being changed by transactions that wait for this session. */
const HELD_BY_WAITERS = `
  SELECT pid, format('%I.%I', nspname, relname) AS name
  FROM pg_locks JOIN pg_class c ON c.oid = relation JOIN pg_namespace n ON n.oid = relnamespace
  WHERE granted AND mode IN ('RowExclusiveLock', 'RowShareLock') AND relkind = 'r' AND relpersistence <> 't'
    AND nspname <> 'pg_catalog' AND pg_backend_pid() = ANY (pg_blocking_pids(pid))`;

const NO_LONGER_WAITING = `
  SELECT pid FROM unnest($1::int[]) AS pid WHERE pg_backend_pid() <> ALL (pg_blocking_pids(pid))`;

export const open: OpenRival = async (login, context) => {
  const first = await connect(login, login.database || 'postgres');
  let names: readonly string[];
  try {
    const [server] = await first.query<{ standby: boolean }>('SELECT pg_is_in_recovery() AS standby');
    if (server?.standby) throw new Error('it is a standby');
    const all = context.random.shuffle(await first.query<{ datname: string; is_used: boolean }>(DATABASES));
    names = all.toSorted((a, b) => Number(b.is_used) - Number(a.is_used)).map(({ datname }) => datname);
  } finally {
    first.close();
  }
  let failure: unknown;
  for (const name of names.slice(0, 4)) {
    let session: Session | undefined;
    try {
      const opened = (session = await connect(login, name));
      const count = async () => {
        const rows = await opened.query<{ name: string; writes: string }>(WRITES);
        if (rows.length === 0) throw new Error('it has no tables');
        return new Map(rows.map((row) => [row.name, Number(row.writes)]));
      };
      const tables = await busyTables(count, STATISTICS_MS, context);
      return new PostgresqlRival(opened, () => connect(login, name), tables, context);
    } catch (error) {
      session?.close();
      failure ??= error;
    }
  }
  throw failure as Error;
};

class PostgresqlRival implements Rival {
  readonly #session: Session;
  readonly #connect: () => Promise<Session>;
  readonly #tables: readonly string[];
  readonly #context: RivalContext;
  #locked: readonly string[] = [];
  #deadlocks = 0;

  constructor(
    session: Session,
    another: () => Promise<Session>,
    tables: readonly string[],
    context: RivalContext,
  ) {
    this.#session = session;
    this.#connect = another;
    this.#tables = tables;
    this.#context = context;
  }

  /** Takes the lock of `CREATE INDEX`, which lets transactions begin and read, and stops them at a write. */
  async lock(): Promise<string> {
    await this.#begin('READ COMMITTED');
    const locked: string[] = [];
    for (const table of halfOf(this.#tables, this.#context))
      if (await this.#attempt(`LOCK TABLE ONLY ${table} IN SHARE MODE`)) locked.push(table);
    if (locked.length === 0) throw new Error('the application never released its own locks');
    this.#locked = locked;
    return locked.join(', ');
  }

  async unlock(): Promise<void> {
    await this.#session.query('ROLLBACK');
  }

  async blocksWrites(): Promise<boolean> {
    const other = await this.#connect();
    try {
      await other.query(`BEGIN; SET LOCAL lock_timeout = ${PROBE_MS}`);
      await other.query(`LOCK TABLE ONLY ${this.#locked[0]} IN ROW EXCLUSIVE MODE`);
      return false;
    } catch (error) {
      if (codeOf(error) === '55P03') return true;
      throw error;
    } finally {
      other.close();
    }
  }

  async compete(round: number): Promise<Conflicts> {
    try {
      return await (round % 2 === 0 ? this.#deadlock() : this.#rewrite());
    } catch (error) {
      if (LOST.test(codeOf(error))) return NO_CONFLICTS;
      throw error;
    } finally {
      await this.unlock();
    }
  }

  async close(): Promise<void> {
    this.#session.close();
  }

  /**
   * Lets transactions wait for some rows or tables, and then asks for the tables that they have already changed. They
   * have been waiting for longer, so they are the first to look for a deadlock, and the server aborts them. This
   * session releases nothing, so each one that has stopped waiting was aborted.
   */
  async #deadlock(): Promise<Conflicts> {
    // The first attempt locks rows of all tables, and each of the next ones a single whole table.
    const table = this.#tables[(this.#deadlocks++ % (this.#tables.length + 1)) - 1];
    const locksRows = table === undefined;
    await this.#begin('READ COMMITTED');
    for (const one of locksRows ? this.#tables : [])
      await this.#session.query(`SELECT count(*) FROM (${recentRows(one, 'random() < 0.5')}) AS locked`);
    if (!locksRows) await this.#attempt(`LOCK TABLE ONLY ${table} IN EXCLUSIVE MODE`);
    await this.#context.time.sleep(GATHER_MS);
    const held = await this.#session.query<{ pid: number; name: string }>(HELD_BY_WAITERS);
    if (held.length === 0) return NO_CONFLICTS;
    const wanted = [...new Set(held.map(({ name }) => name))].map((name) => `ONLY ${name}`);
    await this.#attempt(`LOCK TABLE ${wanted.join(', ')} IN EXCLUSIVE MODE`);
    const victims = await this.#session.query(NO_LONGER_WAITING, [[...new Set(held.map(({ pid }) => pid))]]);
    return { refused: victims.length, rewritten: 0 };
  }

  /**
   * Reads all tables, and sets recent rows to the values that they already have. A repeatable-read transaction that
   * then writes one of these rows fails, and a serializable one that has read it may fail as late as its commit.
   */
  async #rewrite(): Promise<Conflicts> {
    const columns = await this.#session.query<{ name: string; column: string }>(REWRITABLE, [this.#tables]);
    const updates = halfOf(columns, this.#context).map(({ name, column }, i) => {
      const rows = `ctid = ANY (ARRAY(${recentRows(name, 'true')}))`;
      return `u${i} AS (UPDATE ONLY ${name} SET ${column} = ${column} WHERE ${rows} RETURNING 1)`;
    });
    if (updates.length === 0) return NO_CONFLICTS;
    const countOf = (tables: readonly string[]): string =>
      tables.map((table) => `(SELECT count(*) FROM ${table})`).join(' + ');
    await this.#begin('SERIALIZABLE');
    // A single statement is the least likely to fail because the application has changed one of the rows meanwhile.
    const [counts] = await this.#session.query<{ written: string }>(
      `WITH ${updates.join(', ')}
       SELECT ${countOf(updates.map((_, i) => `u${i}`))} AS written, ${countOf(this.#tables)} AS read`,
    );
    await this.#session.query('COMMIT');
    await this.#context.time.sleep(GATHER_MS);
    return { refused: 0, rewritten: Number(counts?.written) };
  }

  async #begin(isolation: string): Promise<void> {
    await this.#session.query(`BEGIN ISOLATION LEVEL ${isolation}`);
  }

  /** Runs a statement, and returns whether it has got its locks. The transaction goes on in either case. */
  async #attempt(statement: string): Promise<boolean> {
    try {
      await this.#session.query(`SAVEPOINT attempt; ${statement}`);
      return true;
    } catch (error) {
      if (!LOST.test(codeOf(error))) throw error;
      await this.#session.query('ROLLBACK TO attempt');
      return false;
    }
  }
}

/** Returns a query that locks those recently written rows of a table that meet a condition and are not locked yet. */
const recentRows = (table: string, condition: string): string =>
  `SELECT ctid FROM ONLY ${table} WHERE ${condition} ORDER BY age(xmin) LIMIT ${ROWS} FOR UPDATE SKIP LOCKED`;

const codeOf = (error: unknown): string => (error as { readonly code?: string }).code ?? '';

interface Session {
  query<Row extends object = object>(text: string, values?: readonly unknown[]): Promise<readonly Row[]>;
  close(): void;
}

async function connect(login: DatabaseLogin, database: string): Promise<Session> {
  const socket = new Socket();
  const client = new (UntypedClient as typeof Client)({
    ...parseAddress(login.address()),
    user: login.user || 'postgres',
    // A function keeps the driver from looking for a password on this machine.
    password: () => login.password,
    database,
    ssl: false,
    application_name: 'labrys',
    stream: () => socket,
    connectionTimeoutMillis: REQUEST_MS,
    query_timeout: 2 * REQUEST_MS,
  });
  // Pending queries already reject with the error. The listener only keeps the error from crashing the process.
  client.on('error', () => undefined);
  const close = (): void => void socket.destroy();
  try {
    await client.connect();
    // The server's own limits are meant for the application, and would end a fault early.
    await client.query(
      `SET statement_timeout = ${REQUEST_MS}; SET lock_timeout = ${REQUEST_MS / 2}; SET idle_in_transaction_session_timeout = 0`,
    );
    // Let the application's sessions be the ones to find a deadlock. Only a superuser may set this.
    await client.query(`SET deadlock_timeout = ${REQUEST_MS}`).catch(() => {});
  } catch (error) {
    close();
    throw error;
  }
  return {
    query: async <Row extends object>(text: string, values?: readonly unknown[]) =>
      (await client.query(text, values && [...values])).rows as Row[],
    close,
  };
}
