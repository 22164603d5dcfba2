import { join } from 'node:path';
import { parseAddress } from 'labrys';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { isWritable } from '../mysql-replicas/operator.ts';
import { commandsOf, filesOf, replicatedSystem } from '../mysql-replicas/replicated-system.ts';
import { runAs } from '../../shared/install/run-as.ts';
import { WAIT_MS } from '../../shared/clients/session-tokens.ts';
import type { Query } from '../../shared/sql/sql-session.ts';
import { known } from './known.ts';

const versions = debianVersions('galera', join(import.meta.dirname, '../galera'), {
  '10.11.19': 'bookworm',
  '11.8.9': 'sid',
});

const INITIALIZE =
  'mariadb-install-db --no-defaults --datadir="$1/new" --tmpdir="$1/tmp" --innodb-log-file-size=8M --skip-test-db';
const SERVER = 'mariadbd --defaults-file=my.cnf';

/**
 * A session's token is the sequence number of a GTID, which has the form `DOMAIN-SERVER-NUMBER`. The number is
 * sufficient, because there is only one domain and MariaDB ignores the server id when it waits for a GTID.
 */
export default replicatedSystem<number>({
  name: 'mariadb-replicas',
  about: 'MariaDB with asynchronous replication: a primary and replicas, with failover by an operator',
  known,
  version: versions.option,
  recipe: (self, _, settings) => ({
    ...commandsOf(self, INITIALIZE, SERVER, (script, data) => runAs('mysql', { data }, settings, script)),
    files: filesOf(self, {
      // Use a small redo log, because Labrys keeps the nodes' data directories after a violation.
      innodb_log_file_size: '8M',
      binlog_format: 'ROW',
      log_slave_updates: 'ON',
      gtid_strict_mode: 'ON',
      // A replica reconnects if it receives nothing from the primary for this many seconds. The default is 60.
      slave_net_timeout: '2',
    }),
    ...versions.imageOf(settings.options),
  }),
  replication: {
    forget: ['RESET MASTER', "SET GLOBAL gtid_slave_pos = ''"],
    follow(address) {
      const { host, port } = parseAddress(address);
      // From 11.4 on, a replica rejects the primary's self-signed certificate unless the account has a password.
      return `CHANGE MASTER TO MASTER_HOST = '${host}', MASTER_PORT = ${port}, MASTER_USER = 'labrys',
        MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_SSL_VERIFY_SERVER_CERT = 0`;
    },
  },
  tokens: {
    position: lastLogged,
    async hasReached(query, token, key) {
      // Use `MASTER_GTID_WAIT` only on a replica, because the function never sees a primary's own writes. On a timeout,
      // it returns -1 instead of raising an error.
      if (!(await isWritable(query))) {
        const [row] = await query('SELECT MASTER_GTID_WAIT($1, $2) AS result', [
          `0-1-${token}`,
          WAIT_MS / 1000,
        ]);
        return row?.['result'] === 0;
      }
      if ((await lastLogged(query)) < token) return false;
      // A write may be in the binary log but not visible yet. Locking its row makes us wait until it is visible.
      await query('SELECT 1 FROM registers WHERE name = $1 LOCK IN SHARE MODE', [`${key}`]);
      return true;
    },
    merge: Math.max,
  },
});

/**
 * Returns the sequence number of the last transaction in the binary log. A transaction is logged before it becomes
 * visible, even on a replica.
 */
async function lastLogged(query: Query): Promise<number> {
  const [row] = await query('SELECT @@global.gtid_binlog_pos AS gtid');
  return Number(String(row?.['gtid']).split('-').at(-1));
}
