import type { KnownProblem } from 'labrys';
import { CAUSAL_ANOMALIES, NO_RECOVERY } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: ['sessions/convergence/lost', 'sessions/convergence/resurrected'],
    reason: 'Replication is asynchronous, so a failover loses the latest acknowledged writes and deletes.',
    issue: 'docs/results/session-guarantees.md',
    when: { during: ['leader change'] },
  },
  {
    signature: [
      ...CAUSAL_ANOMALIES,
      ...['diverged', 'lost', 'resurrected'].map((kind) => `sessions/convergence/${kind}`),
      'sessions/no verdict/convergence',
    ],
    reason:
      'A primary that has lost the name of its newest binary log reuses a GTID, and the replicas then skip that transaction.',
    issue: 'docker/products/mysql-replicas/README.md#known-problems',
    when: { after: ['lost-names'] },
  },
  {
    signature: NO_RECOVERY,
    reason:
      'A primary that has lost the name of its newest binary log cannot send those transactions to a replica that lacks them.',
    issue: 'docker/products/mysql-replicas/README.md#known-problems',
    when: { after: ['lost-names'], message: ['because the source purged required binary logs'] },
  },
];
