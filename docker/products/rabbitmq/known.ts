import type { KnownProblem } from 'labrys';
import { EXITS, LOST_WRITES, NO_RECOVERY, POWER_FAILURES } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: EXITS,
    reason:
      'A node does not sync its feature flags, so it fails to start after a power failure soon after its first start.',
    issue: 'docs/results/bugs-found.md#new',
    when: { after: POWER_FAILURES, message: ['case_clause,{ok,[]}'] },
  },
  {
    signature: EXITS,
    reason:
      'A new node does not sync the names of its files. If it loses them, it forms a cluster of its own, and the others fail to start.',
    issue: 'docker/products/rabbitmq/README.md#known-problems',
    when: { options: { installation: ['fresh'] }, after: ['lost-names'], message: ['inconsistent_cluster'] },
  },
  {
    signature: EXITS,
    reason:
      'A power failure can destroy a DETS table, probably because Erlang does not sync a table that it has repaired, and the node then fails to start.',
    issue: 'findings/dets-repair-without-sync.sh',
    when: { after: POWER_FAILURES, message: ['not_a_dets_file'] },
  },
  {
    signature: LOST_WRITES,
    reason:
      'A node does not sync the directory of its write-ahead log, so a power failure can lose confirmed messages.',
    issue: 'docker/products/rabbitmq/README.md#known-problems',
    when: { versions: ['3.10.8'], after: ['lost-names'] },
  },
  {
    signature: NO_RECOVERY,
    reason: 'A node that pauses itself several times in quick succession can fail to resume.',
    issue: 'docker/products/rabbitmq/README.md#known-problems',
    when: {
      versions: ['3.10.8'],
      message: ['ECONNREFUSED'],
      printed: ['rabbit_outside_app_process:'],
    },
  },
  {
    signature: [...NO_RECOVERY, '*/no verdict/longest time without an acknowledged write'],
    reason:
      'A node whose write-ahead log fails repeatedly stops serving its quorum queues, but keeps running.',
    issue: 'docker/products/rabbitmq/README.md#known-problems',
    // Erlang names this supervisor when the processes that write the log have failed too often.
    when: { after: ['disk-error', 'disk-full', 'out-of-files'], printed: ['supervisor: {local,ra_log_sup}'] },
  },
  {
    signature: '*/no verdict/longest time without an acknowledged write',
    reason: 'A full disk raises an alarm that blocks all publishers, and the alarm outlasts the fault.',
    issue: 'https://www.rabbitmq.com/docs/disk-alarms',
    when: { after: ['disk-full'], printed: ['Publishers will be blocked'] },
  },
];
