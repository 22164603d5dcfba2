import type { KnownProblem } from 'labrys';
import { EXITS } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: EXITS,
    reason:
      'A server caches log entries that it has failed to store, and the gap in its log then keeps it from starting.',
    issue: 'https://github.com/hashicorp/raft/issues/429',
    when: { versions: ['1.8.7'], after: ['disk-full', 'disk-error'], message: ['panic: log not found'] },
  },
];
