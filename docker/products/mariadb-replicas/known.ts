import type { KnownProblem } from 'labrys';
import { known as ofReplication } from '../mysql-replicas/known.ts';

export const known: readonly KnownProblem[] = [
  ...ofReplication,
  {
    signature: ['missed write', 'overwritten value', 'conflicting orders'].map(
      (kind) => `sessions/causal/${kind}`,
    ),
    reason:
      'A new primary reuses the sequence numbers of the writes that a failover has lost, so a session’s token does not reveal the loss.',
    issue: 'docs/results/session-guarantees.md',
    when: { during: ['leader change'] },
  },
];
