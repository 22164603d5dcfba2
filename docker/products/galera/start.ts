import type { Member } from 'labrys';

/** The path of the Galera library, which exists if the package `galera-4` is installed. */
export const PROVIDER = '/usr/lib/galera/libgalera_smm.so';

/**
 * Returns a UUID for the member with the given number. For 0, it returns the UUID of the cluster's replicated state.
 * The values are arbitrary, because any valid UUIDs would work.
 */
const uuid = (number: number): string => `${`${number}`.padStart(8, '0')}-0000-11ee-8000-000000000001`;

/**
 * Returns a member's `my.cnf`, and state files that make it look as if all members had crashed simultaneously. Galera
 * recovers such a cluster automatically once all members are up. This takes a few seconds, whereas starting one member
 * and copying its data to each of the others takes half a minute.
 */
export function filesOf(self: Member, members: readonly Member[]): Readonly<Record<string, string>> {
  const portOf = (name: string): string => self.address(name).split(':').at(-1) as string;
  const settings = {
    datadir: `${self.data}/database`,
    // Each server needs its own temporary directory, because a starting server deletes all temporary tables in that
    // directory.
    tmpdir: `${self.data}/tmp`,
    socket: `${self.data}/socket`,
    'bind-address': self.host,
    port: portOf('sql'),
    'skip-grant-tables': '1',
    'skip-name-resolve': '1',
    // By default, every readiness probe logs an aborted connection, which hides the reason why a server is not ready.
    log_warnings: '1',
    // Use a small redo log, because Labrys keeps the nodes' data directories after a violation.
    innodb_log_file_size: '8M',
    innodb_buffer_pool_size: '32M',
    innodb_autoinc_lock_mode: '2',
    binlog_format: 'ROW',
    wsrep_on: 'ON',
    wsrep_provider: PROVIDER,
    wsrep_cluster_name: 'labrys',
    wsrep_cluster_address: `gcomm://${members.map((member) => member.address('group')).join()}`,
    wsrep_node_name: self.name,
    wsrep_node_address: self.host,
    wsrep_sst_method: 'rsync',
    wsrep_sst_receive_address: self.address('copy'),
    wsrep_provider_options: Object.entries({
      'gmcast.listen_addr': `tcp://${self.address('group')}`,
      'ist.recv_addr': self.address('updates'),
      'gcache.size': '32M',
      // Make the cluster evict a member that has not responded for 2 s. By default, the suspect timeout is 5 s and the
      // inactive timeout is 15 s.
      'evs.keepalive_period': 'PT0.5S',
      'evs.suspect_timeout': 'PT2S',
      'evs.inactive_timeout': 'PT4S',
      // Members may need several retransmissions to agree on a new group. By default, they retransmit once a second and
      // give up after half of the inactive timeout, which would leave them only two attempts.
      'evs.join_retrans_period': 'PT0.25S',
      'evs.install_timeout': 'PT4S',
    })
      .map(([name, value]) => `${name}=${value}`)
      .join(';'),
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`);
  return {
    'my.cnf': `[mysqld]\n${lines.join('')}`,
    'grastate.dat': `# GALERA saved state\nversion: 2.1\nuuid: ${uuid(0)}\nseqno: 0\nsafe_to_bootstrap: 0\n`,
    'gvwstate.dat': `my_uuid: ${uuid(self.number)}\n#vwbeg\nview_id: 3 ${uuid(1)} 1\nbootstrap: 0\n${members
      .map(({ number }) => `member: ${uuid(number)} 0\n`)
      .join('')}#vwend\n`,
  };
}

/** The script that creates a database in `initial`, for use as the recipe's `initialData`. */
export const INITIALIZE_SCRIPT = `
PATH=$PATH:/usr/sbin
mariadb-install-db --no-defaults --datadir="$PWD/initial" --tmpdir="$PWD" --innodb-log-file-size=8M --auth-root-authentication-method=normal`;

/**
 * The end of a Bash script. It runs the command in the array `server`, passes on its output and SIGTERM, and exits as the
 * server does.
 *
 * A server that is receiving a state transfer aborts on purpose if its donor leaves the group, and relies on systemd to
 * restart it. If only the connection to the donor breaks, it leaves the group and asks for a restart. In these two cases the
 * whole script runs again. Every other failure is left for the test to report, including a transfer of damaged data.
 */
export const SUPERVISE = `
set +e
exec 3< <(exec "\${server[@]}" 2>&1)
pid=$! stopping= lost_donor=
trap 'stopping=1; kill -TERM $pid' TERM
# The server's children may keep the pipe open after it has exited.
while :; do
  if IFS= read -r -t 0.5 -u 3 line; then printf '%s\\n' "$line" >&2; else
    status=$?
    printf %s "$line" >&2
    ((status > 128)) && kill -0 $pid 2> /dev/null || break
  fi
  case $line in
    *checksum* | *'WS version'*) ;;
    *'State transfer cannot be completed, need to abort'*) lost_donor=1 ;;
    *'node restart required: IST receiver reported failure'*) lost_donor=1 ;;
    *'-> CLOSED'*) [[ $lost_donor ]] && kill -KILL $pid ;;
  esac
done
wait $pid
status=$?
trap - TERM
if [[ $lost_donor && ! $stopping ]]; then
  echo 'Restarting the server, which has lost its donor.' >&2
  exec bash -c "$BASH_EXECUTION_STRING" "$0" "$@" 3<&-
fi
((status > 128)) && kill -$((status - 128)) $$
exit $status`;

/**
 * The script that starts a server. Its arguments are the data directory and the address of the preceding member in the
 * cluster. On its first start, the server waits until that member is listening.
 *
 * The script restricts the permissions of `my.cnf`, because MariaDB ignores a world-writable configuration. It creates
 * the database in a temporary directory, and renames that directory once it is complete and synced. After a crash, it
 * recovers the last transaction from InnoDB, so that the other members can continue from there. After a clean shutdown
 * of all members, the member that stopped last forms the cluster again.
 */
export const START_SCRIPT = `
set -e
cd "$1"
PATH=$PATH:/usr/sbin
mkdir -p tmp
chmod 644 my.cnf
if [ ! -e database ]; then
  rm -rf new
  if [ -e initial ]; then mv initial new; else
    mariadb-install-db --defaults-file=my.cnf --wsrep-on=OFF --datadir="$1/new" --auth-root-authentication-method=normal > install.log
  fi
  cp grastate.dat gvwstate.dat new
  find new -exec sync {} +
  mv new database
  sync .
  # Members that begin at the same moment may need several attempts to form a group.
  until [ -z "$2" ] || : < "/dev/tcp/\${2/://}"; do sleep 0.1; done 2> /dev/null
  sleep 0.5
fi
start=
if grep -q 'safe_to_bootstrap: 1' database/grastate.dat; then start=--wsrep-new-cluster
elif grep -q 'seqno: *-1' database/grastate.dat; then
  : > recover.log
  mariadbd --defaults-file=my.cnf --wsrep-recover --log-error="$1/recover.log" &
  # This program does not always exit, so it is killed three seconds after it has printed the position.
  waits=0
  while kill -0 $! 2> /dev/null; do
    if grep -q 'Recovered position' recover.log && ((++waits > 30)); then kill -KILL $! || true; fi
    sleep 0.1
  done
  wait $! || ((waits > 30)) || { grep -F '[ERROR]' recover.log >&2 || tail recover.log >&2; exit 1; }
  start=--wsrep-start-position=$(sed -n 's/.*Recovered position: *//p' recover.log | tail -1)
fi
server=(mariadbd --defaults-file=my.cnf $start)${SUPERVISE}`;
