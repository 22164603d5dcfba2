import { type Member, parseAddress, type Recipe, type Settings } from 'labrys';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { CREATE_SCRATCH } from '../../shared/install/scratch-directory.ts';

export const versions = condaVersions('mysql-server', '9.6.0', { program: 'mysqld' });

/**
 * The settings for `thresholds=small`. With MySQL's defaults, a short test never evicts a page, rotates the binary log
 * or splits a message.
 */
const SMALL_THRESHOLDS = {
  innodb_buffer_pool_size: '8M',
  innodb_log_buffer_size: '1M',
  innodb_sort_buffer_size: '64K',
  max_binlog_size: '64K',
  binlog_cache_size: '4K',
  group_replication_communication_max_message_size: 1024,
  group_replication_compression_threshold: 100,
};

/**
 * Returns the setting for the size of the redo log. The log is small because Labrys keeps the nodes' data directories
 * after a violation.
 */
function redoLogOf(settings: Pick<Settings, 'options'>): readonly [name: string, value: string] {
  const megabytes = settings.options['thresholds'] === 'small' ? 8 : 16;
  return versions.isBefore(settings, '8.0.30')
    ? ['innodb_log_file_size', `${megabytes / 2}M`]
    : ['innodb_redo_log_capacity', `${megabytes}M`];
}

/** Returns a server's files: `my.cnf`, and the statements that the server executes at startup. */
export function filesOf(
  self: Member,
  members: readonly Member[],
  { options }: Pick<Settings, 'options'>,
): Readonly<Record<string, string>> {
  const fence = options['fence'] !== 'no';
  const everywhere = options['mode'] === 'multi-primary' ? 'ON' : 'OFF';
  const settings = {
    datadir: `${self.data}/database`,
    tmpdir: `${self.data}/tmp`,
    // The path is relative to the database directory, because an absolute path might exceed the length limit for
    // sockets.
    socket: 'socket',
    'init-file': `${self.data}/init.sql`,
    'bind-address': self.host,
    port: parseAddress(self.address('sql')).port,
    'report-host': self.host,
    'server-id': self.number,
    'skip-name-resolve': 'ON',
    mysqlx: 'OFF',
    ...Object.fromEntries([redoLogOf({ options })]),
    innodb_buffer_pool_size: '64M',
    // With the default, O_DIRECT, the doublewrite files are not synced, so a power failure can tear both copies of a page.
    innodb_flush_method: 'fsync',
    ...(versions.isBefore({ options }, '8.0.21') && { binlog_checksum: 'NONE' }),
    gtid_mode: 'ON',
    enforce_gtid_consistency: 'ON',
    'plugin-load-add': 'group_replication.so',
    group_replication_group_name: 'aaaaaaaa-0000-11ee-8000-000000000001',
    group_replication_local_address: self.address('group'),
    group_replication_group_seeds: members.map((member) => member.address('group')).join(),
    [`group_replication_ip_${versions.isBefore({ options }, '8.0.22') ? 'whitelist' : 'allowlist'}`]: members
      .map((member) => member.host)
      .join(),
    group_replication_start_on_boot: 'ON',
    // If there is only one server, it forms a new group every time it starts. It has no other members to join, and
    // cannot cause a split brain.
    group_replication_bootstrap_group: members.length === 1 ? 'ON' : 'OFF',
    group_replication_single_primary_mode: everywhere === 'ON' ? 'OFF' : 'ON',
    group_replication_enforce_update_everywhere_checks: everywhere,
    group_replication_consistency: (options['consistency'] ?? 'before-and-after').replaceAll('-', '_'),
    group_replication_member_expel_timeout: options['expel-timeout'] ?? 0,
    ...(options['thresholds'] === 'small' && SMALL_THRESHOLDS),
    ...(fence && {
      offline_mode: 'ON',
      group_replication_exit_state_action: 'OFFLINE_MODE',
      // Do not rejoin automatically, because the server would keep serving reads until its last attempt had failed.
      group_replication_autorejoin_tries: 0,
    }),
  };
  const useAccount = versions.isBefore({ options }, '8.0.23')
    ? 'CHANGE MASTER TO MASTER_USER'
    : 'CHANGE REPLICATION SOURCE TO SOURCE_USER';
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`);
  return {
    'my.cnf': `[mysqld]\n${lines.join('')}`,
    'init.sql': `SET sql_log_bin = 0;
CREATE USER IF NOT EXISTS labrys@'%', client@'%';
GRANT ALL ON *.* TO labrys@'%';
GRANT ALL ON test.* TO client@'%';
${useAccount} = 'labrys' FOR CHANNEL 'group_replication_recovery';
SET sql_log_bin = 1;
`,
  };
}

/** Returns the commands that start a server and that create its first database. */
export function commandsOf(self: Member, settings: Settings): Pick<Recipe, 'command' | 'initialData'> {
  const run = (script: string, data: string) => [
    'bash',
    '-c',
    script,
    'bash',
    data,
    `--${redoLogOf(settings).join('=')}`,
  ];
  return {
    command: run(START_SCRIPT, self.data),
    // Each server needs its own UUID, which it generates if `auto.cnf` is missing.
    initialData: run(`set -e${FIND_PATHS}${initialize('"$PWD/initial"')}; rm initial/auto.cnf`, '.'),
  };
}

/** The oldest builds on conda-forge look for their plugins and messages in the wrong directories. */
const FIND_PATHS = `
base=$(dirname "$(readlink -f "$(command -v mysqld)")")/..
paths=()
[ ! -d "$base/conda-meta" ] || paths=(--plugin-dir="$base/lib/plugin" --lc-messages-dir="$base/share/mysql")`;

const initialize = (folder: string): string => `
mysqld --no-defaults --user=root "\${paths[@]}" --initialize-insecure --innodb-flush-method=nosync --datadir=${folder} "$2"`;

/**
 * The script that starts a server. `$1` is the data directory, and `$2` is the flag for the size of the redo log.
 *
 * On the first start, the script uses the database in `initial` if Labrys has put one there. Otherwise it creates the
 * database in a temporary directory, and renames the directory once it is complete and synced.
 * It does not start Group Replication at that point, because there is no group to join yet.
 * The database is initialized outside the data directory and then copied, because initialization makes many small
 * writes and syncs, which are slow in Labrys' file system.
 */
const START_SCRIPT = `
set -e
cd "$1"
mkdir -p tmp
chmod 644 my.cnf${FIND_PATHS}
first=
if [ ! -e database ]; then
  rm -rf new
  if [ -e initial ]; then mv initial new; else
    (${CREATE_SCRATCH}${initialize('"$scratch/new"')}
      cp -R --sparse=never "$scratch/new" new
    ) 2> initialize.log
    find new -exec sync {} +
  fi
  mv new database
  sync .
  first=--group-replication-start-on-boot=OFF
fi
exec mysqld --defaults-file=my.cnf --user=root "\${paths[@]}" $first`;
