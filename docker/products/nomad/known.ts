import type { KnownProblem } from 'labrys';
import { LOST_WRITES } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: [
      ...LOST_WRITES,
      ...['duplicate token', 'stale token accepted', 'token not increasing'].map(
        (kind) => `lock/fencing/${kind}`,
      ),
    ],
    reason:
      'A new server does not sync the name of its Raft log, so a power failure can erase all of its data.',
    issue: 'docker/products/nomad/README.md',
    when: { options: { installation: ['fresh'] }, after: ['lost-names'] },
  },
];
