import type { KnownProblem } from 'labrys';
import { EXITS, STALE_READS } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: STALE_READS,
    reason: 'With etcd 3.5.16 or older, a member that has been paused can return stale data.',
    issue: 'https://github.com/etcd-io/etcd/issues/20418',
    when: { during: ['pause', 'stutter', 'zombie-leader'] },
  },
  {
    signature: EXITS,
    reason:
      'An API server does not repeat a failed check of the services’ addresses while it starts, and exits.',
    issue: 'https://github.com/kubernetes/kubernetes/issues/136288',
    when: { message: ['unable to perform initial IP and Port allocation check'] },
  },
];
