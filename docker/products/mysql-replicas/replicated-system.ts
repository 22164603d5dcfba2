import {
  defineSystem,
  type Member,
  type Node,
  parseAddress,
  type Recipe,
  type System,
  type SystemOption,
} from 'labrys';
import { OF_MYSQL } from '../../shared/fail-stops.ts';
import { eventually, leadersAmong } from '../../shared/clients/http-api.ts';
import { connectTo, type MysqlProduct, queryOnce } from '../../shared/mysql/mysql-session.ts';
import { sessionsClient, tokensOption } from '../../shared/clients/session-tokens.ts';
import { type SqlTokens, sqlTokenStore } from '../../shared/sql/sql-tokens.ts';
import { ADMIN, isWritable, Operator, type Replication } from './operator.ts';

const CLIENT: MysqlProduct = {
  account: { user: 'client', database: 'test' },
  conflicts: ['ER_LOCK_DEADLOCK'],
  // Error 1290 (`ER_OPTION_PREVENTS_STATEMENT`) means that the server is read-only.
  rejections: ['ER_LOCK_WAIT_TIMEOUT', 'ER_OPTION_PREVENTS_STATEMENT'],
};

/** The parts of a replicated system that differ between MySQL and MariaDB. */
interface ReplicatedProduct<Token> extends Pick<System, 'name' | 'about' | 'known' | 'recipe' | 'promises'> {
  readonly version: SystemOption;
  readonly replication: Replication;
  readonly tokens: Omit<SqlTokens<Token>, 'connect' | 'isPrimary' | 'writeRegister'>;
}

/** Maps each node to the {@link Operator} that handles failovers in its cluster. The entries are added by `setup`. */
const operators = new WeakMap<Node, Operator>();

/**
 * Creates a system that consists of a primary and its replicas, with asynchronous replication based on global
 * transaction ids (GTIDs).
 */
export const replicatedSystem = <Token>({
  version,
  replication,
  tokens,
  ...product
}: ReplicatedProduct<Token>): System =>
  defineSystem({
    ...product,
    rate: 100,
    readySeconds: 180,
    failStops: OF_MYSQL,
    ports: { sql: 3306 },
    options: { tokens: tokensOption, version },
    packages: () => ['mysql2@3'],
    /**
     * Before `setup`, a server is ready as soon as it responds. Afterwards, it must either be the primary or be
     * replicating from the primary, and have caught up with it.
     */
    async ready(node, context) {
      const ask = (sql: string) => queryOnce(ADMIN, node, sql, context);
      if ((await isWritable(ask)) || !operators.has(node)) return;
      const [status = {}] = await ask('SHOW REPLICA STATUS');
      for (const thread of ['IO', 'SQL'])
        if ((status[`Replica_${thread}_Running`] ?? status[`Slave_${thread}_Running`]) !== 'Yes')
          throw new Error(
            `its ${thread} thread is not replicating: ${String(status[`Last_${thread}_Error`])}`,
          );
      await ask('SELECT 1 FROM test.registers LIMIT 1');
      // After its disk has been full, a thread waits for a minute although it counts as running.
      if (!(await operators.get(node)?.hasCaughtUp(node, context)))
        throw new Error('it is behind the primary');
    },
    async version(node, context) {
      const [row] = await queryOnce(ADMIN, node, 'SELECT version() AS version', context);
      return /[\d.]+/.exec(String(row?.['version']))?.[0];
    },
    async setup(nodes, context) {
      const operator = new Operator(replication, tokens, nodes);
      for (const node of nodes) operators.set(node, operator);
      for (const node of nodes) await operator.repair(node, context);
      const table = 'CREATE TABLE test.registers (name varchar(64) PRIMARY KEY, value int)';
      await queryOnce(ADMIN, nodes[0] as Node, table, context, 30_000);
      for (const node of nodes)
        await eventually(context, `${node.name} has the table`, () =>
          queryOnce(ADMIN, node, 'SELECT 1 FROM test.registers', context),
        );
    },
    repair: async (node, context) => await operators.get(node)?.repair(node, context),
    leaders: (nodes, context) =>
      leadersAmong(nodes, (node) => isWritable((sql) => queryOnce(ADMIN, node, sql, context))),
    fixedLeader: true,
    admin: {
      failover: {
        about: 'promote a replica that is missing the last half second of writes',
        run: (at, context) => (operators.get(at) as Operator).failOver(context),
      },
    },
    clients: [
      sessionsClient<Token>((connection) =>
        sqlTokenStore(
          {
            ...tokens,
            connect: (node, signal) => connectTo(CLIENT, node, connection.settings, signal),
            isPrimary: isWritable,
            writeRegister: 'REPLACE INTO registers VALUES ($1, $2)',
          },
          connection,
        ),
      ),
    ],
  });

/**
 * Returns a server's `my.cnf` and a file of statements to execute at startup. The settings in `further` are added to
 * `my.cnf`.
 */
export function filesOf(
  self: Member,
  further: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  const settings = {
    datadir: `${self.data}/database`,
    tmpdir: `${self.data}/tmp`,
    // The path is relative to the database directory, because an absolute path might exceed the length limit for
    // sockets.
    socket: 'socket',
    'init-file': `${self.data}/init.sql`,
    'bind-address': self.host,
    port: parseAddress(self.address('sql')).port,
    'server-id': self.number,
    'skip-name-resolve': 'ON',
    innodb_buffer_pool_size: '32M',
    read_only: 'ON',
    'log-bin': 'binlog',
    'relay-log': 'relay',
    sync_binlog: 1,
    ...further,
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`);
  return {
    'my.cnf': `[mysqld]\n${lines.join('')}`,
    'init.sql': `SET sql_log_bin = 0;
CREATE DATABASE IF NOT EXISTS test;
CREATE USER IF NOT EXISTS labrys@'%', client@'%';
GRANT ALL ON *.* TO labrys@'%';
GRANT ALL ON test.* TO client@'%';
`,
  };
}

/**
 * Returns the commands that start a server and that create its first database. On the first start, a server uses the
 * database in `initial` if Labrys has put one there. Otherwise it creates one, which is renamed once it is complete and
 * synced.
 *
 * @param initialize A Bash command that creates a database in `$1/new`, where `$1` is the data directory.
 * @param run Returns the command that runs a Bash script with the given `$1`.
 */
export const commandsOf = (
  { data }: Member,
  initialize: string,
  server: string,
  run: (script: string, data: string) => readonly string[],
): Pick<Recipe, 'command' | 'initialData'> => ({
  command: run(startScript(initialize, server), data),
  // Each server needs its own UUID, which MySQL generates if `auto.cnf` is missing.
  initialData: run(
    `set -e -- "$PWD"; PATH=$PATH:/usr/sbin; mkdir tmp; ${initialize}; rm -f new/auto.cnf; mv new initial`,
    '.',
  ),
});

const startScript = (initialize: string, server: string): string => `
set -e
cd "$1"
PATH=$PATH:/usr/sbin
mkdir -p tmp
chmod 644 my.cnf
if [ ! -e database ]; then
  rm -rf new
  if [ -e initial ]; then mv initial new; else
    ${initialize} > initialize.log 2>&1
    find new -exec sync {} +
  fi
  mv new database
  sync .
fi
exec ${server}`;
