import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['sessions/convergence/lost', 'sessions/convergence/resurrected'],
    reason: 'Replication is asynchronous, so a failover loses the latest acknowledged writes and deletes.',
    issue: 'docs/results/session-guarantees.md',
    when: { during: ['leader change'] },
  },
];
