import { connect } from 'node:net';
import {
  type Connection,
  deadline,
  type Node,
  NotApplied,
  type Settings,
  parseAddress,
  type SystemContext,
} from 'labrys';
import type { SqlDatabase } from './sql-clients.ts';
import { type Row, type Session, sessionOf, untilAborted } from './sql-session.ts';

/** For the whole handshake. A paused node's kernel accepts connections, but its server does not respond. */
const CONNECT_MS = 2_000;

/** How the products with the protocol of MySQL differ. Errors are the codes of mysql2, such as `ER_LOCK_DEADLOCK`. */
export interface MysqlProduct {
  readonly account: { readonly user: string; readonly password?: string; readonly database?: string };
  /** After these errors the transaction is rolled back, and may succeed when it is repeated. */
  readonly conflicts: readonly string[];
  /** After these it is rolled back too. After any other at its commit, it may have been applied. */
  readonly rejections: readonly string[];
  /** Variables of each session, besides its isolation level. */
  readonly variables?: (options: Settings['options']) => string;
}

/** The parts of [mysql2](https://sidorares.github.io/node-mysql2/) that are used. It does not retry by itself. */
interface MysqlClient {
  connect(): Promise<void>;
  query(sql: string, values: readonly unknown[]): Promise<readonly [unknown]>;
  on(event: 'error', listener: (error: Error) => void): void;
}

/** Open a session with the server on this node, with the options of the run. */
export async function connectTo(
  { account, conflicts, rejections, variables }: MysqlProduct,
  node: Node,
  { options }: Pick<Settings, 'options'>,
  signal: AbortSignal,
): Promise<Session> {
  signal.throwIfAborted();
  // A variable, so that Labrys can be compiled without the package.
  const library: string = 'mysql2/promise';
  const { createConnection } = (await import(library)) as {
    createConnection(config: object): Promise<MysqlClient>;
  };
  const address = node.address('sql');
  const socket = connect({ ...parseAddress(address), noDelay: true });
  const close = (): void => void socket.destroy();
  let client: MysqlClient;
  try {
    client = await untilAborted(signal, close, async () => {
      const opened = await createConnection({
        ...account,
        // MySQL's default authentication encrypts a password with a key that the server sends. The network is the test's own.
        ...(account.password && { allowPublicKeyRetrieval: true }),
        stream: () => socket,
        connectTimeout: CONNECT_MS,
      });
      const isolation = (options['isolation'] ?? 'repeatable-read').replace('-', ' ');
      await opened.query(`SET SESSION TRANSACTION ISOLATION LEVEL ${isolation}`, []);
      if (variables) await opened.query(`SET SESSION ${variables(options)}`, []);
      return opened;
    });
  } catch (cause) {
    close();
    throw new NotApplied(`no session with ${address}: ${(cause as Error).message}`, { cause });
  }
  // Pending queries reject with the error. Without a listener, it would also end the process.
  client.on('error', () => undefined);
  return sessionOf({
    get closed() {
      return socket.destroyed;
    },
    async query(sql, values = []) {
      const used: unknown[] = [];
      const text = sql.replaceAll(/\$(\d+)/g, (_, number: string) => {
        used.push(values[Number(number) - 1]);
        return '?';
      });
      const [result] = await client.query(text, used);
      if (Array.isArray(result)) return result as Row[];
      // A statement that returns no rows counts the rows that it has matched.
      const { affectedRows, insertId } = result as { affectedRows: number; insertId: number };
      return Array.from({ length: affectedRows }, () => ({ id: insertId }));
    },
    isRejection: (error) => [...conflicts, ...rejections].includes(codeOf(error)),
    isConflict: (error) => conflicts.includes(codeOf(error)),
    close,
  });
}

/** What `ER_ERROR_DURING_COMMIT` means depends on the error of the storage engine, so its number is added. */
function codeOf({ code = '', message }: Error & { readonly code?: string }): string {
  return code === 'ER_ERROR_DURING_COMMIT' ? `${code} ${/\d+/.exec(message)?.[0]}` : code;
}

/** The server on the client's own node. */
export function ownServer(product: MysqlProduct, { node, settings }: Connection): SqlDatabase {
  let open: Session | undefined;
  const session = async (signal: AbortSignal): Promise<Session> =>
    (open = open?.closed === false ? open : await connectTo(product, node, settings, signal));
  return {
    write: async (sql, values, signal) => (await session(signal)).query(sql, values, signal),
    read: async (sql, values, signal) => (await session(signal)).query(sql, values, signal),
    transaction: async (act, signal) => (await session(signal)).transaction(act, signal),
    close: () => open?.close(),
  };
}

/** A query of the harness, in a session of its own. By default it is short: a paused node must not delay the queries to the others. */
export async function queryOnce(
  product: MysqlProduct,
  node: Node,
  sql: string,
  context: SystemContext,
  timeoutMs = 1_000,
): Promise<readonly Row[]> {
  using limit = deadline(context.time, timeoutMs, context.signal);
  const session = await connectTo(product, node, { options: {} }, limit.signal);
  try {
    return await session.query(sql, [], limit.signal);
  } finally {
    session.close();
  }
}
