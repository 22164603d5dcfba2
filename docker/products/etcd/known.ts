import type { KnownProblem } from 'labrys';
import { EXITS, STALE_READS } from '../../shared/signatures.ts';

const STALE_REGISTERS = ['stale read', 'lost write', 'lost update', 'not linearizable'].map(
  (kind) => `register/linearizable/${kind}`,
);

export const known: readonly KnownProblem[] = [
  {
    signature: [
      ...STALE_REGISTERS,
      'register/linearizable/aborted read',
      'set/set-full/lost',
      'set/set-full/stale',
    ],
    reason:
      'If a transaction has both a write and a read of a compacted revision, only some members apply it, so the members diverge.',
    issue: 'https://github.com/etcd-io/etcd/issues/18667',
    when: { versions: ['3.4', '3.5'], forms: ['txn-with-old-read', 'txn-with-recent-read'] },
  },
  {
    signature: ['*/stored data/wrong stored data', '*/stored data/wrong result of random commands'],
    reason:
      'If a transaction has both a write and a read of a compacted revision, only some members apply it, so the members diverge.',
    issue: 'https://github.com/etcd-io/etcd/issues/18667',
    when: {
      versions: ['3.4', '3.5'],
      forms: ['txn-with-old-read', 'txn-with-recent-read'],
      // A member that has skipped a transaction also numbers all later revisions differently.
      message: ['disagree about their keys', '"mod_revision"'],
    },
  },
  {
    signature: STALE_READS,
    reason: 'A member that has been paused can answer linearizable reads with stale values.',
    issue: 'https://github.com/etcd-io/etcd/issues/20418',
    when: { versions: ['3.4.23', '3.5.16'], during: ['pause', 'stutter', 'zombie-leader'] },
  },
  {
    signature: ['lease/*/lease ended early', 'lease/*/renewal denied'],
    reason: 'A leader that was stalled and then replaced revokes leases that its successor has renewed.',
    issue: 'https://github.com/etcd-io/etcd/issues/15247',
    when: {
      versions: ['3.4', '3.5'],
      after: ['pause', 'stutter', 'zombie-leader', 'slow-disk'],
      during: ['leader change'],
    },
  },
  {
    signature: ['skipped after progress', 'skipped event', 'watchers disagree', 'wrong copy'].map(
      (kind) => `watch/watches/${kind}`,
    ),
    reason:
      'A watcher misses events if it resumes from a progress notification, which can overtake them, or at a revision that has just been compacted.',
    issue: 'https://github.com/etcd-io/etcd/issues/15220',
    when: { versions: ['3.4.23'] },
  },
  {
    signature: ['repeated event', 'reordered event', 'old event'].map((kind) => `watch/watches/${kind}`),
    reason: 'A member that installs a snapshot sends old events to its watchers again.',
    issue: 'https://github.com/etcd-io/etcd/issues/15271',
    when: { versions: ['3.4.23'], printed: ['applying snapshot at index'] },
  },
  {
    signature: EXITS,
    reason: 'After a single failed write to its log, a member can reject that log, and never starts again.',
    issue: 'docs/results/bugs-found.md#new',
    when: { after: ['disk-error', 'disk-full'], message: ['crc mismatch'] },
  },
  {
    signature: EXITS,
    reason:
      'A member does not sync its snapshot directory, so it may never start again after a power failure.',
    issue: 'https://github.com/etcd-io/etcd/issues/22340',
    when: {
      after: ['lost-names'],
      message: [
        'slice bounds out of range',
        'failed to find [SNAPSHOT-INDEX].snap.db',
        'failed to find database snapshot file',
        'failed to recover v3 backend from snapshot',
      ],
    },
  },
  {
    signature: EXITS,
    reason: 'A member of 3.4.23 can crash with a nil pointer in its compactor while it is starting.',
    issue: 'docker/products/etcd/README.md#known-problems',
    when: { message: ['v3compactor.(*Periodic).Run'] },
  },
  {
    signature: '*/crash',
    reason:
      'A member can panic instead of shutting down, because it does not find its own ID among the members.',
    issue: 'https://github.com/etcd-io/etcd/issues/21966',
    when: { message: ['IsLocalMemberLearner'] },
  },
];
