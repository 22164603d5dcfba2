import { hash, randomUUID } from 'node:crypto';
import { Socket } from 'node:net';
import type { Client, QueryResult } from 'pg';
import { type Account, NotApplied, parseAddress } from 'labrys';
import { type Row, type Session, sessionOf, untilAborted } from '../../shared/sql/sql-session.ts';

/**
 * The timeout for connecting, including the handshake. The kernel of a paused node accepts connections, but its server
 * does not respond. The timeout is fairly long because a busy server first has to start a process.
 */
const CONNECT_MS = 2_000;
/** The SQLSTATE codes for a serialization failure and a deadlock. */
const CONFLICTS = new Set(['40001', '40P01']);
/**
 * Matches the SQLSTATE codes that are normal without a fault: a violated constraint, a write to a standby, a rollback
 * after a conflict, and a lock that is not available.
 */
const EXPECTED = /^(23...|25006|40...|55P03)$/;
/** The SQLSTATE codes `data_corrupted` and `index_corrupted`. */
const CORRUPTIONS = new Set(['XX001', 'XX002']);

const codeOf = (error: Error): string => (error as { code?: string }).code ?? '';

/**
 * The schema that holds Labrys' tables when a test runs against the user's own database. A separate schema keeps their
 * names from clashing with the user's tables.
 */
export const OWN_SCHEMA = 'labrys';

/** The isolation level that all transactions in a session use. */
export type Isolation = 'serializable' | 'repeatable read' | 'read committed';

interface SessionOptions {
  readonly account?: Account;
  /** The database to use if there is no account. The default is `postgres`. */
  readonly database?: string;
  readonly connectMs?: number;
  /** Whether each statement with parameters is prepared once, and then reused. */
  readonly reusesStatements?: boolean;
  /**
   * If this function is given, transactions use two-phase commit. The session calls and awaits the function after
   * preparing a transaction and before committing it.
   */
  readonly whilePrepared?: (() => Promise<void>) | undefined;
}

/**
 * Opens a session with [node-postgres](https://node-postgres.com).
 *
 * @param address the server's address, as `host:port`
 */
export async function connectTo(
  address: string,
  isolation: Isolation,
  signal: AbortSignal,
  {
    account,
    database = 'postgres',
    connectMs = CONNECT_MS,
    reusesStatements,
    whilePrepared,
  }: SessionOptions = {},
): Promise<Session> {
  signal.throwIfAborted();
  const PgClient = await clientClass();
  const socket = new Socket();
  const client = new PgClient({
    ...parseAddress(address),
    ...(account ?? { user: 'postgres', database }),
    ssl: false,
    stream: () => socket,
    connectionTimeoutMillis: connectMs,
    options: `-c default_transaction_isolation=${isolation.replace(' ', '\\ ')}${account ? ` -c search_path=${OWN_SCHEMA}` : ''}`,
  });
  // Pending queries already reject with the error. The listener only keeps the error from crashing the process.
  client.on('error', () => undefined);
  const close = (): void => void socket.destroy();
  try {
    await untilAborted(signal, close, () => client.connect());
  } catch (cause) {
    close();
    throw new NotApplied(`no session with ${address}: ${(cause as Error).message}`, { cause });
  }
  return sessionOf({
    get closed() {
      return socket.destroyed;
    },
    async query(text, values = []) {
      const name = reusesStatements && values.length > 0 ? hash('sha1', text) : undefined;
      // If the text has several statements, the library returns a result for each.
      const result = await client.query<Row>(name ? { name, text } : text, [...values]);
      const { rows, fields, rowCount } = Array.isArray(result) ? (result.at(-1) as QueryResult<Row>) : result;
      // For a statement without a result set, return one row for each row that the statement changed.
      return fields.length > 0 ? rows : Array.from({ length: rowCount ?? 0 }, () => ({}));
    },
    // "Not queryable" also counts as a rejection, because the library does not send queries once the connection is
    // closed.
    isRejection: (error) =>
      (error as { severity?: string }).severity === 'ERROR' || error.message.endsWith('is not queryable'),
    isConflict: (error) => CONFLICTS.has(codeOf(error)),
    isExpected: (error) => EXPECTED.test(codeOf(error)),
    // Older versions report a missing part of a large value as an internal error.
    isCorruption: (error) =>
      CORRUPTIONS.has(codeOf(error)) || error.message.startsWith('missing chunk number'),
    ...(whilePrepared && {
      async commit() {
        const id = randomUUID();
        await client.query(`PREPARE TRANSACTION '${id}'`);
        await whilePrepared();
        await client.query(`COMMIT PREPARED '${id}'`);
      },
    }),
    close,
  });
}

/**
 * Imports the `Client` class directly from its file, which has no type declarations. The package's entry point also
 * loads the pool, and cannot be imported under Vitest's import conditions.
 */
async function clientClass(): Promise<typeof Client> {
  const file: string = 'pg/lib/client.js';
  return ((await import(file)) as { default: typeof Client }).default;
}
