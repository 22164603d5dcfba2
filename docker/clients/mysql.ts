import {
  type Connection,
  deadline,
  defineClient,
  type Node,
  NotApplied,
  type Settings,
  type SystemContext,
} from 'labrys';
import { OF_MYSQL } from '../shared/fail-stops.ts';
import { SCHEMA, statements } from '../products/galera/clients.ts';
import { eventually } from '../shared/clients/http-api.ts';
import { connectTo, type MysqlProduct, queryOnce } from '../shared/mysql/mysql-session.ts';
import { sqlClients } from '../shared/sql/sql-clients.ts';
import type { Session, SqlDatabase } from '../shared/sql/sql-session.ts';
import { untilAllSee } from './shared/separate-servers.ts';

const OWN_DATABASE = 'labrys';
const SEARCH_TIMEOUT_MS = 2000;

/**
 * The client for MySQL and MariaDB. It supports a single server, a source with replicas, Group Replication and Galera.
 */
export default defineClient({
  failStops: OF_MYSQL,
  ports: { sql: 3306 },
  rate: 100,
  options: {
    isolation: {
      about: 'the isolation level of transactions',
      default: 'serializable',
      choices: ['serializable', 'repeatable-read', 'read-committed'],
    },
  },
  packages: () => ['mysql2@3'],
  account({ env }) {
    const variable = (name: string): string | undefined => env[`MYSQL_${name}`] ?? env[`MARIADB_${name}`];
    return variable('ROOT_PASSWORD') === undefined && variable('USER') !== undefined
      ? { user: variable('USER'), password: variable('PASSWORD'), database: variable('DATABASE') }
      : { user: 'root', password: variable('ROOT_PASSWORD') };
  },
  ready: async (node, context) => void (await ask(node, 'SELECT 1', context)),
  version: async (node, context) => (await ask(node, 'SELECT version() AS v', context))[0]?.['v'] as string,
  async setup(nodes, context) {
    const { settings, signal } = context;
    const database = `\`${databaseOf(settings).replaceAll('`', '``')}\``;
    let session: Session | undefined;
    await eventually(context, 'a server accepts writes', async () => {
      session = await findWritable(
        productOf(settings),
        { ...context, node: nodes[0] as Node, nodes },
        signal,
      );
    });
    try {
      for (const statement of [`CREATE DATABASE IF NOT EXISTS ${database}`, `USE ${database}`, ...SCHEMA])
        await session?.query(statement, [], signal);
    } finally {
      session?.close();
    }
    await untilAllSee(nodes, context, (node) =>
      ask(node, `SELECT 1 FROM ${database}.ids`, context).then(Boolean),
    );
  },
  // A MySQL statement cannot return the row that it inserts or deletes. Generating an ID therefore needs a
  // MySQL-specific statement, and the `queue` workload is not supported.
  clients: sqlClients({ ...statements, nextId: 'INSERT INTO ids VALUES ()' }, writableServer).filter(
    ({ workload }) => workload !== 'queue',
  ),
  swarmWorkloads: ['register', 'set', 'counter', 'unique-ids'],
});

const databaseOf = ({ account }: Settings): string => account?.database ?? OWN_DATABASE;

const productOf = ({ account }: Settings, database?: string): MysqlProduct => ({
  account: { user: account?.user ?? 'root', password: account?.password, database },
  conflicts: ['ER_LOCK_DEADLOCK', 'ER_TRANSACTION_ROLLBACK_DURING_COMMIT'],
  rejections: ['ER_LOCK_WAIT_TIMEOUT', 'ER_OPTION_PREVENTS_STATEMENT', 'ER_UNKNOWN_COM_ERROR'],
});

const ask = (node: Node, sql: string, context: SystemContext) =>
  queryOnce(productOf(context.settings), node, sql, context, SEARCH_TIMEOUT_MS);

function writableServer(connection: Connection): SqlDatabase {
  const product = productOf(connection.settings, databaseOf(connection.settings));
  let open: Session | undefined;
  const use = async <T>(signal: AbortSignal, act: (session: Session) => Promise<T>): Promise<T> => {
    if (open?.closed !== false) open = await findWritable(product, connection, signal);
    return await act(open).catch((error: unknown) => {
      if (/read.only/.test(String(error))) open?.close();
      throw error;
    });
  };
  const query: SqlDatabase['read'] = (sql, values, signal) =>
    use(signal, (one) => one.query(sql, values, signal));
  return {
    write: query,
    read: query,
    transaction: (act, signal) => use(signal, (session) => session.transaction(act, signal)),
    close: () => open?.close(),
  };
}

/**
 * Opens a session with the first server that is neither read-only nor a replica, trying `node` first. Checking
 * `read_only` alone is not enough, because root can write to a replica.
 */
async function findWritable(
  product: MysqlProduct,
  { node, nodes, settings, time }: Omit<Connection, 'process'>,
  signal: AbortSignal,
): Promise<Session> {
  let reason = 'every server is read-only or a replica';
  for (const one of new Set([node, ...nodes])) {
    using limit = deadline(time, SEARCH_TIMEOUT_MS, signal);
    let session: Session | undefined;
    try {
      session = await connectTo(product, one, settings, limit.signal);
      const [mode] = await session.query('SELECT @@read_only AS isReadOnly', [], limit.signal);
      if (Number(mode?.['isReadOnly']) === 0 && !(await isReplica(session, limit.signal)) && !session.closed)
        return session;
    } catch (error) {
      reason = (error as Error).message;
    }
    session?.close();
  }
  throw new NotApplied(`no server accepts writes: ${reason}`);
}

/**
 * Returns whether the server is a replica. If the account lacks the privilege to query the replication status, the
 * result is false. That is safe, because such an account cannot write to a read-only replica anyway.
 */
async function isReplica(session: Session, signal: AbortSignal): Promise<boolean> {
  const channels = await session.query('SHOW REPLICA STATUS', [], signal).catch(() => []);
  return channels.some((channel) => !String(channel['Channel_Name']).startsWith('group_replication'));
}
