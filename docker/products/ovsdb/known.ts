import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: [
      'counter/counter bounds/surplus update',
      ...['aborted read', 'stale read', 'lost write', 'not linearizable'].map(
        (kind) => `register/linearizable/${kind}`,
      ),
    ],
    reason:
      'If the leader is replaced while a transaction is in progress, the transaction can be executed twice.',
    issue: 'docs/bugs-found.md#new',
    when: { during: ['leader change'] },
  },
];
