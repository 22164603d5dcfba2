import { join } from 'node:path';
import { parseAddress } from 'labrys';
import { debianVersions } from '../debian-image.ts';
import { isWritable } from '../mysql-replicas/operator.ts';
import { filesOf, replicatedSystem, startScript } from '../mysql-replicas/replicated-system.ts';
import { runAs } from '../run-as.ts';
import { WAIT_MS } from '../session-tokens.ts';
import type { Query } from '../sql-session.ts';

const versions = debianVersions('galera', join(import.meta.dirname, '../galera'), {
  '10.11.19': 'bookworm',
  '11.8.9': 'sid',
});

const START_SCRIPT = startScript(
  'mariadb-install-db --no-defaults --datadir="$1/new" --tmpdir="$1/tmp" --innodb-log-file-size=8M --skip-test-db',
  'mariadbd --defaults-file=my.cnf',
);

/** The token is the sequence number of a GTID, `DOMAIN-SERVER-NUMBER`. There is one domain, and a wait ignores the server. */
export default replicatedSystem<number>({
  name: 'mariadb-replicas',
  about: 'MariaDB with asynchronous replication: a primary and replicas, with failover by an operator',
  version: versions.option,
  recipe: (self, _, settings) => ({
    command: runAs('mysql', self, settings, START_SCRIPT),
    files: filesOf(self, {
      // Data folders are kept after a violation, so they should be small.
      innodb_log_file_size: '8M',
      binlog_format: 'ROW',
      log_slave_updates: 'ON',
      gtid_strict_mode: 'ON',
      // A replica connects again when the primary was silent for this long, in s. The default is 60.
      slave_net_timeout: '2',
    }),
    ...versions.imageOf(settings.options),
  }),
  replication: {
    forget: ['RESET MASTER', "SET GLOBAL gtid_slave_pos = ''"],
    follow(address) {
      const { host, port } = parseAddress(address);
      return `CHANGE MASTER TO MASTER_HOST = '${host}', MASTER_PORT = ${port}, MASTER_USER = 'labrys',
        MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1`;
    },
  },
  tokens: {
    position: lastLogged,
    async hasReached(query, token, key) {
      // On a primary, `MASTER_GTID_WAIT` never sees its own writes. A timeout is no error, but the result -1.
      if (!(await isWritable(query))) {
        const [row] = await query('SELECT MASTER_GTID_WAIT($1, $2) AS result', [
          `0-1-${token}`,
          WAIT_MS / 1000,
        ]);
        return row?.['result'] === 0;
      }
      if ((await lastLogged(query)) < token) return false;
      // The lock waits until a write that has been logged is visible.
      await query('SELECT 1 FROM registers WHERE name = $1 LOCK IN SHARE MODE', [`${key}`]);
      return true;
    },
    merge: Math.max,
  },
});

/** A transaction is in the binary log before it is visible, also on a replica. */
async function lastLogged(query: Query): Promise<number> {
  const [row] = await query('SELECT @@global.gtid_binlog_pos AS gtid');
  return Number(String(row?.['gtid']).split('-').at(-1));
}
