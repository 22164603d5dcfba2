import type { Member } from 'labrys';

/** Present if `galera-4` is installed. */
export const PROVIDER = '/usr/lib/galera/libgalera_smm.so';

/** An id for the cluster's history, and for each member. Any valid UUIDs work. */
const uuid = (number: number): string => `${`${number}`.padStart(8, '0')}-0000-11ee-8000-000000000001`;

/**
 * `my.cnf`, and the state files of a cluster whose members have all crashed at the same moment. Galera restores such a
 * cluster by itself when all are back. That takes a few seconds; to start one member and copy its data to each of the others
 * takes half a minute.
 */
export function filesOf(self: Member, members: readonly Member[]): Readonly<Record<string, string>> {
  const portOf = (name: string): string => self.address(name).split(':').at(-1) as string;
  const settings = {
    datadir: `${self.data}/database`,
    // Each server deletes all temporary tables in this folder when it starts.
    tmpdir: `${self.data}/tmp`,
    socket: `${self.data}/socket`,
    'bind-address': self.host,
    port: portOf('sql'),
    'skip-grant-tables': '1',
    'skip-name-resolve': '1',
    // Data folders are kept after a violation, so they should be small.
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
      // A member is excluded after 2 s without a message. The defaults are 5 s and 15 s.
      'evs.keepalive_period': 'PT0.5S',
      'evs.suspect_timeout': 'PT2S',
      'evs.inactive_timeout': 'PT4S',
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

/**
 * MariaDB ignores a configuration that others may write. The database is created in a temporary folder that is renamed
 * when it is complete and synced. After a crash, InnoDB knows the last transaction, from which the others continue. After an orderly
 * stop of all members, the last one forms the cluster again. Arguments: the data folder, and the address of the previous
 * member, for which this one waits.
 */
export const START_SCRIPT = `
set -e
cd "$1"
PATH=$PATH:/usr/sbin
mkdir -p tmp
chmod 644 my.cnf
if [ ! -e database ]; then
  rm -rf new
  mariadb-install-db --defaults-file=my.cnf --wsrep-on=OFF --datadir="$1/new" --auth-root-authentication-method=normal > install.log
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
  mariadbd --defaults-file=my.cnf --wsrep-recover --log-error="$1/recover.log"
  start=--wsrep-start-position=$(sed -n 's/.*Recovered position: *//p' recover.log | tail -1)
fi
exec mariadbd --defaults-file=my.cnf $start`;
