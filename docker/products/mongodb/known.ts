import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: '*/crash',
    reason: 'If a checkpoint cannot be written, an assertion of WiredTiger can fail while it is rolled back.',
    issue: 'docker/products/mongodb/README.md#known-problems',
    when: {
      during: ['disk-full', 'disk-error'],
      message: ['__wt_txn_rollback: WiredTiger assertion failed'],
    },
  },
];
