import { parseAddress, type Settings, UsageError } from 'labrys';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { WAIT_MS, withTokens } from '../../shared/clients/session-tokens.ts';
import { formatGtids, type Gtids, mergeGtids, parseGtids } from './gtids.ts';
import { commandsOf, filesOf, replicatedSystem } from './replicated-system.ts';
import { known } from './known.ts';

const versions = condaVersions('mysql-server', '9.6.0', { program: 'mysqld' });

const INITIALIZE =
  'mysqld --no-defaults --user=root --initialize-insecure --datadir="$1/new" --innodb-redo-log-capacity=16M';
const SERVER = 'mysqld --defaults-file=my.cnf --user=root';

export default replicatedSystem<Gtids>({
  name: 'mysql-replicas',
  about: 'MySQL with asynchronous replication: a primary and replicas, with failover by an operator',
  known,
  version: versions.option,
  promises: withTokens('causal'),
  recipe: (self, _, settings) => ({
    ...commandsOf(self, INITIALIZE, SERVER, (script, data) => ['bash', '-c', script, 'bash', data]),
    files: filesOf(self, {
      mysqlx: 'OFF',
      // Use a small redo log, because Labrys keeps the nodes' data directories after a violation.
      innodb_redo_log_capacity: '16M',
      // With the default, O_DIRECT, the doublewrite files are not synced, so a power failure can tear both copies of a page.
      innodb_flush_method: 'fsync',
      gtid_mode: 'ON',
      enforce_gtid_consistency: 'ON',
      // Without this, a replica stops for good if a power failure has damaged its relay log.
      relay_log_recovery: 'ON',
      // A replica reconnects if it receives nothing from the primary for this many seconds. The default is 60.
      replica_net_timeout: '2',
    }),
    ...versions.recipeOf(supported(settings)),
  }),
  replication: {
    forget: ['RESET BINARY LOGS AND GTIDS'],
    promotesOnce: true,
    follow(address) {
      const { host, port } = parseAddress(address);
      return `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${host}', SOURCE_PORT = ${port}, SOURCE_USER = 'labrys',
        SOURCE_AUTO_POSITION = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 86400`;
    },
  },
  tokens: {
    /**
     * A transaction becomes visible before it appears in `gtid_executed`. Until then it is listed in `gtid_owned`, so
     * we read that variable first.
     */
    async position(query) {
      const [owned] = await query('SELECT @@global.gtid_owned AS gtids');
      const [executed] = await query('SELECT @@global.gtid_executed AS gtids');
      return parseGtids(`${String(owned?.['gtids'])},${String(executed?.['gtids'])}`);
    },
    /** On a timeout, `WAIT_FOR_EXECUTED_GTID_SET` returns 1 instead of raising an error. */
    async hasReached(query, token) {
      const wait = 'SELECT WAIT_FOR_EXECUTED_GTID_SET($1, $2) AS result';
      const [row] = await query(wait, [formatGtids(token), WAIT_MS / 1000]);
      return row?.['result'] === 0;
    },
    writesWait: true,
    merge: mergeGtids,
  },
});

/**
 * Returns the settings unchanged, or throws if they select a MySQL version that is too old for the replication
 * statements above.
 */
function supported(settings: Settings): Settings {
  if (!versions.isBefore(settings, '8.2')) return settings;
  throw new UsageError(`mysql-replicas does not support version ${versions.selected(settings)}`, {
    hint: 'Use version 8.2 or later. The system mysql supports all versions from 8.0.',
  });
}
