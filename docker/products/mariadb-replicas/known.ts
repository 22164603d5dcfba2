import type { KnownProblem } from 'labrys';
import { CAUSAL_ANOMALIES, EXITS, NO_RECOVERY } from '../../shared/signatures.ts';
import { known as ofReplication } from '../mysql-replicas/known.ts';

const BINLOG_FAILED = {
  after: ['disk-error'],
  printed: ["Error writing file 'binlog'", "Can't sync file './binlog."],
};

export const known: readonly KnownProblem[] = [
  ...ofReplication,
  {
    signature: CAUSAL_ANOMALIES,
    reason:
      'A new primary reuses the sequence numbers of the writes that a failover has lost, so a session’s token does not reveal the loss.',
    issue: 'docs/results/session-guarantees.md',
    when: { during: ['leader change'] },
  },
  {
    signature: [
      ...['diverged', 'lost', 'resurrected'].map((kind) => `sessions/convergence/${kind}`),
      ...CAUSAL_ANOMALIES,
    ],
    reason:
      'A transaction that is rolled back because the binary log cannot be written or synced still takes effect on the replicas.',
    issue: 'findings/mariadb-failed-sync.sh',
    when: BINLOG_FAILED,
  },
  {
    signature: NO_RECOVERY,
    reason:
      'A replica keeps a transaction in its binary log that it has rolled back, and then refuses to apply it again.',
    issue: 'docker/products/mariadb-replicas/README.md#known-problems',
    when: { ...BINLOG_FAILED, message: ['out-of-order sequence number with existing GTID'] },
  },
  {
    signature: NO_RECOVERY,
    reason:
      'A server that has failed to open a relay log or a binary log stops logging until it is restarted.',
    issue: 'docker/products/mariadb-replicas/README.md#known-problems',
    when: {
      after: ['out-of-files', 'disk-error', 'disk-full'],
      printed: ['Turning logging off for the whole duration'],
    },
  },
  {
    signature: '*/crash',
    reason: 'A server can have a segmentation fault after it has failed to allocate memory.',
    issue: 'docker/products/mariadb-replicas/README.md#known-problems',
    when: { during: ['out-of-memory'], message: ['SIGSEGV'], printed: ['mariadbd: Out of memory (Needed'] },
  },
  {
    signature: EXITS,
    reason:
      'After a power failure, the index of the binary log can name a missing file, and the server never starts again.',
    issue: 'docker/products/mariadb-replicas/README.md#known-problems',
    when: { after: ['lost-names'], message: ['Aborting'], printed: ["Failed to open log (file './binlog."] },
  },
];
