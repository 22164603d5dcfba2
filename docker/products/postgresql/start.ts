import type { Member, Recipe, Settings } from 'labrys';
import { condaVersions } from '../../shared/install/conda-versions.ts';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { runAs } from '../../shared/install/run-as.ts';
import { CREATE_SCRATCH } from '../../shared/install/scratch-directory.ts';
import { SUBSCRIBER } from './schema.ts';
import { variedSettings } from './variations.ts';

export const versions = condaVersions(
  'postgresql',
  debianVersions('postgresql', import.meta.dirname, { '15': 'bookworm', '17': 'trixie', '18': 'sid' }),
);

/**
 * Returns the commands that start a server and that create its first database. A conda-forge build runs as `nobody`,
 * because only Debian's package creates the user `postgres`.
 */
export function commandsOf(
  self: Member,
  primary: Member,
  settings: Settings,
): Pick<Recipe, 'command' | 'initialData'> {
  const user = versions.usesConda(settings) ? 'nobody' : 'postgres';
  const subscriber =
    (settings.options['subscription'] ?? 'off') === 'off' ? '' : `'CREATE DATABASE ${SUBSCRIBER}'`;
  return {
    command: runAs(user, self, settings, START_SCRIPT, self === primary ? '' : primary.address('sql')),
    initialData: runAs(
      user,
      { data: '.' },
      settings,
      `set -e${FIND_PROGRAMS}${initialize('initial', subscriber)}`,
    ),
  };
}

/**
 * A Bash snippet that puts PostgreSQL's own programs first on the `PATH`, ahead of any Debian wrappers. It uses the
 * directory of the first `initdb` on the `PATH`. If there is none, it uses the newest version installed from Debian's
 * packages.
 */
export const FIND_PROGRAMS = `
PATH=$(dirname "$(readlink -f "$(command -v initdb || ls -v /usr/lib/postgresql/*/bin/initdb | tail -n 1)")"):$PATH`;

/**
 * A Bash snippet that removes an empty lock file from the directory `database`, as an operator would. A server that is killed
 * between creating and writing that file leaves it behind, and no server starts until it is gone.
 */
export const REMOVE_EMPTY_LOCK = `
if [ -e database/postmaster.pid ] && [ ! -s database/postmaster.pid ]; then
  echo 'The start script removes the empty file postmaster.pid.' >&2
  rm database/postmaster.pid
fi`;

/**
 * Returns a Bash snippet that creates a database in a directory. It drops the two template databases, which hold two
 * thirds of the files that a standby must copy and that a server must sync after every crash.
 *
 * @param first statements that run before that, as words for the shell
 */
export const initialize = (folder: string, first = ''): string => `
initdb --no-sync --auth=trust --wal-segsize=1 --username=postgres --encoding=UTF8 --locale=C ${folder}
printf '%s\\n' ${first} 'UPDATE pg_database SET datistemplate = false' 'DROP DATABASE template'{0,1} |
  postgres --single -F -D ${folder} -c exit_on_error=on postgres`;

/**
 * The script that starts a server. On the first start, it uses the database in `initial` if Labrys has put one there.
 * All nodes then have the same database, so a standby needs only the primary's address. Otherwise the primary creates a
 * database, and a standby copies it. Both work in a temporary directory, which is renamed once it is complete.
 * Everything is synced, because a power failure may follow soon.
 *
 * File operations in a node's data directory are slow, because they pass through Labrys' file system. The primary
 * therefore runs `initdb` elsewhere and copies the result.
 */
const START_SCRIPT = `
set -e
cd "$1"${FIND_PROGRAMS}
until [ -e database ]; do
  rm -rf new
  if [ -e initial ]; then
    source="primary_conninfo = 'user=postgres host=\${2%:*} port=\${2#*:}'"
    if [ -z "$2" ]; then :
    elif [ "$(cut -d. -f1 initial/PG_VERSION)" -lt 12 ]; then
      printf '%s\\n' 'standby_mode = on' "$source" > initial/recovery.conf
      sync initial/recovery.conf initial
    else
      echo "$source" >> initial/postgresql.auto.conf
      touch initial/standby.signal
      sync initial/postgresql.auto.conf initial/standby.signal initial
    fi
    mv initial new
  elif [ -z "$2" ]; then
    (${CREATE_SCRATCH}${initialize('"$scratch/new"')}
      cp -R "$scratch/new" new
      initdb --sync-only new
    ) > initdb.log
  else
    until : < "/dev/tcp/\${2%:*}/\${2#*:}"; do sleep 0.1; done 2> /dev/null
    pg_basebackup -c fast -R -U postgres -h "\${2%:*}" -p "\${2#*:}" -D new 2> basebackup.log || { sleep 0.1; continue; }
  fi
  mv new database
  sync .
done${REMOVE_EMPTY_LOCK}
exec postgres -D database -c config_file="$1/postgresql.conf"`;

/** The server settings that are the same on every node. */
export const SETTINGS = {
  dynamic_shared_memory_type: 'mmap',
  // Keep just enough WAL for a standby to catch up after a partition. More would waste space, because Labrys keeps the
  // nodes' data directories after a violation.
  wal_keep_size: '64MB',
  min_wal_size: '2MB',
  // The lock timeout and the deadlock timeout are shorter than an operation's deadline, so that the client receives the
  // server's error before it gives up. By default, lock waits have no limit and deadlocks are detected after 1 s.
  lock_timeout: '1500ms',
  deadlock_timeout: '50ms',
  // This limits how long a client that disappears in the middle of a transaction can block the others.
  idle_in_transaction_session_timeout: '2s',
  // Every watcher needs a logical replication slot, and a watcher that stops during a fault leaks its slot, so the
  // limits are high.
  wal_level: 'logical',
  max_wal_senders: '64',
  max_replication_slots: '256',
  wal_receiver_timeout: '5s',
  wal_retrieve_retry_interval: '500ms',
};

/** The lines of `pg_hba.conf`, which allow all connections without a password. */
export const ACCESS = ['host all all all trust', 'host replication all all trust'];

/** Returns a server's `postgresql.conf` and `pg_hba.conf`. */
export function configOf(
  self: Member,
  hasStandbys: boolean,
  { options }: Settings,
): Readonly<Record<string, string>> {
  const { wal_keep_size, ...common } = SETTINGS;
  // Keep much more WAL if the `ballast` option adds filler rows. Each maintenance command may write all of those rows
  // to the WAL, and a standby that missed them must still be able to catch up.
  const forStandbysMb = (options['ballast'] ?? '0') === '0' ? Number.parseInt(wal_keep_size) : 1024;
  // A single server keeps no extra WAL, so that its checkpoints recycle WAL files even in a short test.
  const keptMb = hasStandbys ? forStandbysMb : 0;
  const settings = {
    listen_addresses: self.host,
    port: self.address('sql').split(':').at(-1) as string,
    unix_socket_directories: '',
    hba_file: `${self.data}/pg_hba.conf`,
    synchronous_commit: options['commit'] === 'off' ? 'off' : 'on',
    ...common,
    // The same number works for both settings. `wal_keep_size` is measured in megabytes and `wal_keep_segments` in WAL
    // segments, which are 1 MB each here.
    [versions.isBefore({ options }, '13') ? 'wal_keep_segments' : 'wal_keep_size']: keptMb,
    // These settings enable log messages that tell Labrys whether a test exercised rarely used code paths, such as
    // checkpoints and autovacuum.
    log_checkpoints: 'on',
    log_autovacuum_min_duration: '0',
    ...variedSettings({ options }),
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = '${value}'\n`);
  return {
    'postgresql.conf': lines.join(''),
    'pg_hba.conf': ACCESS.map((line) => `${line}\n`).join(''),
  };
}
