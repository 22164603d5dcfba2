import { type Member, type Settings, type SystemOption, UsageError } from 'labrys';
import { SLICE } from '../../shared/stored-data/ballast.ts';

/**
 * The options that set the server's thresholds, such as how many log entries trigger a snapshot. The defaults are
 * etcd's own, and are too high for a test of a few minutes to reach.
 */
export const thresholds = {
  'snapshot-count': {
    about: 'how many log entries a member applies before it saves a snapshot and compacts its Raft log',
    default: '100000',
    variations: ['5', '20', '50'],
  },
  'catch-up-entries': {
    about:
      'how many log entries a member keeps after a snapshot; a follower that is further behind must install the snapshot',
    default: '5000',
    variations: ['1', '5', '25'],
  },
  'history-seconds': {
    about: 'for how many seconds old revisions are kept before etcd compacts them by itself; 0: forever',
    default: '0',
    // Continuous compaction cancels every watch that lags, so tests with watchers leave compaction to the maintenance
    // commands and to the watchers themselves. Most other tests enable it, because some forms of writes read old revisions,
    // and such reads take a different code path once the revisions have been compacted.
    variations: (_, workload) => (workload?.startsWith('watch') ? [] : ['0', '1', '1', '3']),
  },
  'compaction-batch': {
    about: 'how many revisions a compaction deletes in one transaction',
    default: '1000',
    variations: ['10', '1000'],
  },
  'commit-interval': {
    about:
      'how long applied entries may wait before they are committed to the database file, in milliseconds',
    default: '100',
    variations: ['10', '100', '1000'],
  },
} satisfies Readonly<Record<string, SystemOption>>;

/**
 * Returns the configuration file entries for the thresholds. etcd ignores any entry that its version does not
 * recognize, so each threshold appears under all of its names.
 *
 * Version 3.7 has dropped the names that begin with `experimental`, and version 3.6 refuses a file that has both the old
 * and the new name. Its test for that is case-sensitive, whereas the file is read without regard to case, so the old
 * names are capitalized.
 */
function thresholdsOf(options: Settings['options']): object {
  const valueOf = (name: keyof typeof thresholds): number => {
    const value = options[name] ?? thresholds[name].default;
    if (/^\d{1,9}$/.test(value)) return Number(value);
    throw new UsageError(`--option ${name}=${value}: should be a whole number`);
  };
  return {
    'snapshot-count': valueOf('snapshot-count'),
    // Older versions of etcd have no flag for the number of catch-up entries, but accept the setting under the name of
    // its Go struct field.
    SnapshotCatchUpEntries: valueOf('catch-up-entries'),
    'Experimental-snapshot-catch-up-entries': valueOf('catch-up-entries'),
    'snapshot-catchup-entries': valueOf('catch-up-entries'),
    'auto-compaction-mode': 'periodic',
    'auto-compaction-retention': `${valueOf('history-seconds')}s`,
    'Experimental-compaction-batch-limit': valueOf('compaction-batch'),
    'compaction-batch-limit': valueOf('compaction-batch'),
    'backend-batch-interval': valueOf('commit-interval') * 1e6,
  };
}

/**
 * The name of a member's configuration file. We use a file rather than flags because the configuration changes when the
 * node rejoins the cluster.
 */
export const CONFIG = 'etcd.json';

/** Returns a member's entry in the `initial-cluster` setting. */
export const peerOf = (member: Member): string => `${member.name}=${peerUrl(member)}`;
export const peerUrl = (member: Member): string => `http://${member.address('peer')}`;

/**
 * Returns a member's configuration file as JSON, which etcd accepts because JSON is a subset of YAML. A node that finds
 * data in its `data-dir` ignores `initial-cluster`, so a node must be wiped before it rejoins.
 */
export function configOf(
  self: Member,
  cluster: string,
  {
    state = 'new',
    options = {},
  }: {
    readonly state?: 'new' | 'existing';
    readonly options?: Settings['options'];
  } = {},
): string {
  return `${JSON.stringify(
    {
      name: self.name,
      'data-dir': `${self.data}/etcd`,
      'listen-peer-urls': peerUrl(self),
      'initial-advertise-peer-urls': peerUrl(self),
      'listen-client-urls': `http://${self.address('client')}`,
      'advertise-client-urls': `http://${self.address('client')}`,
      'initial-cluster': cluster,
      'initial-cluster-state': state,
      // Enable the JSON gateway explicitly. It is normally on by default, but not when etcd 3.4 is started with a
      // configuration file.
      'enable-grpc-gateway': true,
      // These are etcd's defaults, which we set explicitly because runs depend on them. On a busy machine with two
      // cores, a leader is sometimes starved of CPU for a second and loses its leadership, but that only reduces
      // throughput.
      'heartbeat-interval': 100,
      'election-timeout': 1000,
      // One transaction changes a whole slice of filler keys.
      'max-txn-ops': 2 * SLICE,
      ...thresholdsOf(options),
    },
    null,
    2,
  )}\n`;
}
