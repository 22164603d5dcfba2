import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: 'sessions/convergence/lost',
    reason: 'Replication is asynchronous, so a failover loses the latest acknowledged writes.',
    issue: 'docs/reference/session-guarantees.md',
    when: { during: ['leader change'] },
  },
];
