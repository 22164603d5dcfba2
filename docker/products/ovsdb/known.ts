import type { KnownProblem } from 'labrys';
import { CYCLES, EXITS, NO_RECOVERY } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: [
      'counter/counter bounds/surplus update',
      'set/set-full/duplicated',
      // A transaction that takes effect at two different times can lie on a cycle.
      ...['duplicate elements', ...CYCLES].map((kind) => `list-append/*/${kind}`),
      ...['aborted read', 'stale read', 'lost write', 'not linearizable'].map(
        (kind) => `register/linearizable/${kind}`,
      ),
    ],
    reason:
      'If the leader is replaced while a transaction is in progress, the transaction can be executed twice.',
    issue: 'docs/results/bugs-found.md#new',
    when: { during: ['leader change'] },
  },
  {
    signature: EXITS,
    reason: 'After failed writes, a server can have a gap in its Raft log, and never starts again.',
    issue: 'docker/products/ovsdb/README.md#a-server-rejects-its-log-after-failed-writes',
    when: {
      after: ['disk-error', 'disk-full'],
      message: ['skips past expected index', 'but last log index is'],
    },
  },
  {
    signature: NO_RECOVERY,
    reason: 'After a failed write, a server leaves the cluster until it is restarted.',
    issue: 'docker/products/ovsdb/README.md#a-server-rejects-its-log-after-failed-writes',
    when: { after: ['disk-error', 'disk-full'], message: ['entering failure mode due to I/O error'] },
  },
];
