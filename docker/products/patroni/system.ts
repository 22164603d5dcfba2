import { join } from 'node:path';
import { type SystemContext, deadline, defineSystem, type Member, type Node, type Settings } from 'labrys';
import { RESOURCE_FAILURES } from '../../shared/fail-stops.ts';
import { debianVersions } from '../../shared/install/debian-image.ts';
import { CONFIG, configOf as etcdConfigOf, peerOf } from '../etcd/config.ts';
import { eventually } from '../../shared/clients/http-api.ts';
import { clientsOf, swarmWorkloads } from '../postgresql/clients.ts';
import { ACCESS, FIND_PROGRAMS, REMOVE_EMPTY_LOCK, SETTINGS } from '../postgresql/start.ts';
import postgresql from '../postgresql/system.ts';
import { watchClientOf } from '../postgresql/watch.ts';
import { variedOptions } from '../postgresql/variations.ts';
import { runAs } from '../../shared/install/run-as.ts';
import { known } from './known.ts';

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;

/**
 * The options inherited from the `postgresql` system. Some of that system's options are omitted, because Patroni writes
 * the servers' configuration itself, only the primary serves reads, and there is no final check of the stored data.
 * A swarm varies none of them.
 */
const options = Object.fromEntries(
  Object.entries(postgresql.options ?? {})
    .filter(([name]) => !['reads', 'random-commands'].includes(name) && !(name in variedOptions))
    .map(([name, option]) => [name, { ...option, variations: [] }]),
);
const versions = debianVersions('postgresql', join(import.meta.dirname, '../postgresql'), {
  '3.0.2': 'bookworm',
  '4.0.7': 'trixie',
  '4.1.5': 'sid',
});

export default defineSystem({
  name: 'patroni',
  known,
  about: 'PostgreSQL with automatic failover by Patroni, from Debian’s packages',
  readySeconds: 90,
  // After the primary disappears, its leader lock lasts another 6 s, or 20 s with Patroni 4.
  electionSeconds: 30,
  // Patroni promotes only a standby that is synchronous or nearly up to date, and a majority may have none.
  progress: 'none',
  // Patroni schedules its work by the wall clock (patroni/patroni#3560).
  intolerantOf: ['clock'],
  failStops: RESOURCE_FAILURES,
  ports: { sql: 5432, rest: 8008, client: 2379, peer: 2380 },
  options: {
    ...options,
    replication: {
      about:
        'with synchronous, commits wait for a standby, and only that standby may take over; asynchronous is Patroni’s default',
      default: 'synchronous',
      choices: ['synchronous', 'asynchronous'],
    },
    version: versions.option,
  },
  packages: postgresql.packages,
  recipe: (self, members, settings) => ({
    command: runAs('postgres', self, settings, START_BOTH, self.address('client')),
    files: {
      [CONFIG]: etcdConfigOf(self, members.map(peerOf).join()),
      'patroni.json': JSON.stringify(configOf(self, settings), null, 2),
    },
    ...versions.imageOf(settings.options),
  }),
  /** A node is ready when its PostgreSQL server is running and Patroni knows of a primary. */
  async ready(node, context) {
    await postgresql.ready(node, context);
    if (!(await membersOf(node, context)).some(({ role, state }) => role === 'leader' && state === 'running'))
      throw new Error('Patroni does not know of a primary');
  },
  version: async (node, context) =>
    (await ask<{ readonly patroni: { readonly version: string } }>(node, '/patroni', context)).patroni
      .version,
  async setup(nodes, context) {
    const [leader] = (await postgresql.leaders?.(nodes, context)) ?? [];
    const primary = nodes.find(({ name }) => name === leader?.node);
    if (primary === undefined) throw new Error('the cluster has no primary');
    await postgresql.setup?.([primary, ...nodes.filter((node) => node !== primary)], context);
    // Until Patroni has chosen a synchronous standby, commits do not wait for any standby, and any standby may take
    // over.
    if (nodes.length > 1 && isSynchronous(context.settings))
      await eventually(context, 'a standby is synchronous', async () =>
        (await membersOf(primary, context)).some(({ role }) => role === 'sync_standby'),
      );
  },
  leaders: postgresql.leaders,
  clients: [...clientsOf({ hasFailover: true }), watchClientOf({ hasFailover: true })],
  workloads: postgresql.workloads,
  // A sequence is known to repeat values after a crash or a failover.
  swarmWorkloads: (options) => swarmWorkloads(options).filter((workload) => workload !== 'unique-ids'),
});

interface PatroniMember {
  readonly role: string;
  readonly state: string;
}

const isSynchronous = (settings: Settings): boolean => settings.options['replication'] !== 'asynchronous';

const membersOf = async (node: Node, context: SystemContext): Promise<readonly PatroniMember[]> =>
  (await ask<{ readonly members: readonly PatroniMember[] }>(node, '/cluster', context)).members;

async function ask<Answer>(node: Node, path: string, context: SystemContext): Promise<Answer> {
  using limit = deadline(context.time, REQUEST_TIMEOUT_MS, context.signal);
  const reply = await fetch(`http://${node.address('rest')}${path}`, { signal: limit.signal });
  return (await reply.json()) as Answer;
}

/**
 * Returns Patroni's configuration. Patroni reads YAML, so the result can be written as JSON, which is a subset of YAML.
 */
function configOf(self: Member, settings: Settings): object {
  return {
    scope: 'labrys',
    name: self.name,
    restapi: { listen: self.address('rest'), connect_address: self.address('rest') },
    // Use only the etcd member on this node. Otherwise an isolated primary would spend longer than `ttl` looking for
    // other members, and would keep serving reads in the meantime.
    etcd3: { host: self.address('client'), use_proxies: true },
    bootstrap: {
      dcs: {
        // A failover begins when the primary has not renewed its lock for `ttl` seconds. The default is 30, and Patroni
        // 4 raises any value below 20 to 20.
        ttl: 6,
        loop_wait: 1,
        retry_timeout: 2,
        synchronous_mode: isSynchronous(settings),
        // Without this setting, Patroni would drop the watchers' replication slots, because it did not create them.
        ignore_slots: [{ type: 'logical' }],
        postgresql: {
          use_pg_rewind: true,
          // Otherwise a former primary whose rewind was interrupted starts with its diverged log, and never becomes ready.
          remove_data_directory_on_rewind_failure: true,
          parameters: { ...SETTINGS, synchronous_commit: settings.options['commit'] ?? 'on' },
        },
      },
      initdb: ['data-checksums', { encoding: 'UTF8' }, { locale: 'C' }, { 'wal-segsize': '1' }],
    },
    postgresql: {
      listen: self.address('sql'),
      connect_address: self.address('sql'),
      data_dir: `${self.data}/database`,
      pgpass: `${self.data}/pgpass`,
      parameters: { unix_socket_directories: '' },
      pg_hba: ACCESS,
      // Copy the primary's data immediately instead of waiting for its next regular checkpoint.
      basebackup: [{ checkpoint: 'fast' }],
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'postgres' } },
    },
  };
}

/**
 * The script that runs etcd and Patroni, which in turn starts PostgreSQL. If etcd or Patroni exits, the script exits
 * at once, which ends the node. Patroni would take so long to shut down that the fault could no longer excuse it.
 * Before starting Patroni, the script waits until etcd's members have agreed on a cluster version, because
 * with `use_proxies` Patroni fails if it starts too early. `$2` is the address of etcd.
 */
const START_BOTH = `
cd "$1"${FIND_PROGRAMS}${REMOVE_EMPTY_LOCK}
etcd --config-file ${CONFIG} > etcd.log 2>&1 & etcd=$!
until { printf 'GET /version HTTP/1.0\\r\\n\\r\\n' >&3; grep -q 'cluster":"[0-9]' <&3; } 3<> "/dev/tcp/\${2/://}"; do
  kill -0 $etcd || exit 1
  sleep 0.1
done 2> /dev/null
patroni patroni.json & patroni=$!
trap 'kill $etcd $patroni; wait' TERM
wait -n`;
