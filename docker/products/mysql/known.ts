import type { KnownProblem } from 'labrys';
import {
  evenWithoutFaults,
  inWorkloads,
  NO_RECOVERY,
  STALE_READS,
  STAYS_DOWN,
} from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: STALE_READS,
    reason: 'A restarted server returns stale data until it has rejoined its group.',
    issue: 'findings/mysql-reads-before-joining.sh',
    when: {
      options: { fence: ['no'] },
      during: [
        'kill',
        'restart',
        'rolling-restart',
        'crash-loop',
        'power-failure',
        'torn-writes',
        'lost-names',
      ],
    },
  },
  {
    signature: evenWithoutFaults(...inWorkloads(STALE_READS, 'register', 'set')),
    reason: 'A secondary can show a write while the primary is still committing it.',
    issue: 'findings/mysql-secondary-ahead.sh',
    // The stale read contradicts another read, and not an acknowledged write.
    when: {
      options: { consistency: ['before-and-after'] },
      message: ['had already read', 'Its add was still in progress', 'Its add was never acknowledged'],
    },
  },
  {
    signature: NO_RECOVERY,
    reason:
      'A server does not sync its relay log, and cannot rejoin its group if a power failure has torn that log.',
    issue: 'docker/products/mysql/README.md#behavior-to-be-aware-of',
    when: { after: ['torn-writes'], message: ['Relay log read failure'] },
  },
  {
    signature: NO_RECOVERY,
    reason:
      'If transactions wait for all members, the secondaries can stop responding for good after a server has rejoined.',
    issue: 'docker/products/mysql/README.md#behavior-to-be-aware-of',
    when: {
      options: { consistency: ['after', 'before-and-after'] },
      message: ['accepted a connection, but did not answer'],
      printed: ['This server was declared online'],
    },
  },
  {
    signature: STAYS_DOWN,
    reason:
      'If transactions wait for all members, the whole group can stop while a server is joining, so that it never comes online.',
    issue: 'docker/products/mysql/README.md#behavior-to-be-aware-of',
    when: {
      options: { consistency: ['after', 'before-and-after'] },
      message: ['ER_GRP_TRX_CONSISTENCY_NOT_ALLOWED'],
      printed: ['Distributed recovery will transfer data'],
    },
  },
  {
    signature: STAYS_DOWN,
    reason:
      'A server that rejoins before the group has expelled its previous process may never begin to catch up.',
    issue: 'docker/products/mysql/README.md#behavior-to-be-aware-of',
    when: {
      message: ['cannot be used on the current member state'],
      printed: ['Old incarnation found while trying to add node'],
    },
  },
];
