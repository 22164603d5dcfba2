import { type Member, type Settings, type System, UsageError } from 'labrys';
import { SERVICE } from './sentinel-store.ts';

/** The options that are shared by the two replicated systems, Redis with Sentinel and Redis Cluster. */
export const replicationOptions = {
  wait: { about: 'the number of replicas that must acknowledge each write (WAIT)', default: '0' },
  'min-replicas': {
    about:
      'the number of replicas that must be connected for a primary to accept writes (min-replicas-to-write)',
    default: '0',
  },
  aof: {
    about: 'when writes are synced to the append-only file; off disables persistence',
    default: 'everysec',
    choices: ['everysec', 'always', 'off'],
    // With the other values, a crash may lose writes by design, which would hide any bug.
    variations: ['always'],
  },
  thresholds: {
    about:
      'small: tiny limits for the append-only file, the replication backlog and compact encodings, so that rewrites, full copies and conversions are frequent',
    default: 'default',
    choices: ['default', 'small'],
    variations: ['default', 'small'],
  },
  'full-sync': {
    about:
      'how a replica copies the data set. diskless: the primary streams it; disk: both use a file; memory: neither does',
    default: 'diskless',
    choices: ['diskless', 'disk', 'memory'],
    variations: ['diskless', 'disk', 'memory'],
  },
  'aof-format': {
    about: 'whether a rewritten append-only file begins with a snapshot, or consists of commands',
    default: 'snapshot',
    choices: ['snapshot', 'commands'],
    variations: ['snapshot', 'commands'],
  },
  queues: {
    about: 'how the workload queue stores its elements. stream: in a stream that one consumer group reads',
    default: 'list',
    choices: ['list', 'stream'],
    variations: (_, workload) => (workload === 'queue' ? ['list', 'stream'] : []),
  },
} satisfies System['options'];

/** The settings for `thresholds=small`. Every version accepts these names, although later ones prefer `listpack`. */
const SMALL_THRESHOLDS = {
  'auto-aof-rewrite-min-size': '32kb',
  'repl-backlog-size': '16kb',
  'set-max-intset-entries': '8',
  'hash-max-ziplist-entries': '2',
  'list-max-ziplist-size': '4',
  'zset-max-ziplist-entries': '4',
  'stream-node-max-entries': '3',
  'list-compress-depth': '1',
};

const FULL_SYNCS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  disk: { 'repl-diskless-sync': 'no' },
  memory: { 'repl-diskless-load': 'swapdb' },
};

/**
 * Returns the initial `redis.conf`, which a server rewrites when Sentinel changes its role. Throws a UsageError if an
 * option is not a valid number.
 */
export function serverConfig(
  self: Member,
  { options }: Settings,
  additional: Readonly<Record<string, string>> = {},
): string {
  const aof = options['aof'] ?? 'everysec';
  for (const name of ['wait', 'min-replicas'])
    if (!/^\d+$/.test(options[name] ?? '0'))
      throw new UsageError(`${name} must be a whole number of replicas, not ${options[name]}`);
  return lines({
    bind: self.host,
    port: portOf(self, 'redis'),
    'protected-mode': 'no',
    dir: self.data,
    appendonly: aof === 'off' ? 'no' : 'yes',
    appendfsync: aof === 'off' ? 'everysec' : aof,
    'min-replicas-to-write': options['min-replicas'] ?? '0',
    // With the default lag of 10 s, the `min-replicas` option would have no visible effect in a one-minute run.
    'min-replicas-max-lag': '2',
    // Start the full synchronization of a replica immediately.
    'repl-diskless-sync-delay': '0',
    'repl-ping-replica-period': '1',
    'repl-timeout': '5',
    ...(options['thresholds'] === 'small' && SMALL_THRESHOLDS),
    ...FULL_SYNCS[options['full-sync'] ?? ''],
    ...(options['aof-format'] === 'commands' && { 'aof-use-rdb-preamble': 'no' }),
    ...additional,
  });
}

/**
 * Returns the initial `sentinel.conf`. Sentinel considers a server down after 2 s, because the default of 30 s is too
 * long for runs that last about a minute.
 */
export function sentinelConfig(self: Member, members: readonly Member[]): string {
  const [first] = members as readonly [Member];
  const majority = Math.floor(members.length / 2) + 1;
  return `${lines({
    bind: self.host,
    port: portOf(self, 'sentinel'),
    'protected-mode': 'no',
    dir: self.data,
  })}sentinel announce-ip ${self.host}
sentinel monitor ${SERVICE} ${first.host} ${portOf(first, 'redis')} ${majority}
sentinel down-after-milliseconds ${SERVICE} 2000
sentinel failover-timeout ${SERVICE} 6000
`;
}

const portOf = (member: Member, port: string): string => member.address(port).split(':').at(-1) as string;

function lines(settings: Readonly<Record<string, string>>): string {
  return Object.entries(settings)
    .map(([name, value]) => `${name} ${value}\n`)
    .join('');
}

/**
 * Returns shell commands that repair the append-only file of the server whose configuration file is `$1`. A power failure
 * or a failed sync can damage the end of that file. Redis then refuses to start, and recommends this repair. The commands
 * name the last file of the log instead of the manifest, which Valkey 9 cannot check (findings/valkey-check-aof.sh).
 */
export const repairLog = (checker: string): string => `
logs=$(dirname "$1")/appendonlydir
log=$logs/$(sed -n '$s/^file \\([^ /]*\\) .* type i.*/\\1/p' "$logs/appendonly.aof.manifest" 2> /dev/null)
[ ! -f "$log" ] || ${checker} "$log" > /dev/null || yes | ${checker} --fix "$log"`;

/** Returns the command that repairs a server's append-only file if necessary, and starts it with `redis.conf`. */
export const serverCommand = ({ data }: Member): readonly string[] => [
  'bash',
  '-c',
  `${repairLog('redis-check-aof')}\nexec "$0" "$1"`,
  'redis-server',
  `${data}/redis.conf`,
];
