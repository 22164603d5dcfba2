import type { KnownProblem } from 'labrys';
import { EXITS, LOST_WRITES, withComparingWatchers } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  ...withComparingWatchers({
    signature: LOST_WRITES,
    reason:
      'A new server does not sync the name of its Raft log, so a power failure can erase all of its data.',
    issue: 'docker/products/consul/README.md',
    when: { options: { installation: ['fresh'] }, after: ['lost-names'] },
  }),
  {
    signature: '*/crash',
    reason: 'A server can have a segmentation fault while Bolt rolls back a commit that has failed.',
    issue: 'docker/products/consul/README.md',
    when: { versions: ['1.8.7'], message: ['bolt.(*Tx).rollback'] },
  },
  {
    signature: EXITS,
    reason:
      'A server caches log entries that it has failed to store, and the gap in its log then keeps it from starting.',
    issue: 'https://github.com/hashicorp/raft/issues/429',
    when: { versions: ['1.8.7'], after: ['disk-full', 'disk-error'], message: ['panic: log not found'] },
  },
];
