import type { KnownProblem } from 'labrys';
import { LOST_WRITES, NO_RECOVERY, POWER_FAILURES, STAYS_DOWN } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: LOST_WRITES,
    reason:
      'Even with `metadata_fsync`, LMDB does not sync its latest commit, so a power failure can undo the last acknowledged write.',
    issue: 'docker/products/garage/README.md#behavior-to-be-aware-of',
    when: { options: { consistency: ['consistent'] }, during: POWER_FAILURES },
  },
  {
    signature: [...NO_RECOVERY, '*/no verdict/errors that no fault explains'],
    reason: 'After a temporary disk error, a node can fail every request until it is restarted.',
    issue: 'docker/products/garage/README.md#behavior-to-be-aware-of',
    when: { after: ['disk-error', 'disk-full'], message: ['MDB_PANIC'] },
  },
  {
    signature: [...NO_RECOVERY, '*/no verdict/errors that no fault explains'],
    reason: 'A node does not sync the cluster layout, so a power failure of all nodes can erase it.',
    issue: 'findings/garage-forgotten-layout.sh',
    when: {
      options: { installation: ['fresh'] },
      after: POWER_FAILURES,
      message: ['Layout not ready', 'it has lost the layout of the cluster'],
    },
  },
  {
    signature: [...NO_RECOVERY, '*/no verdict/errors that no fault explains'],
    reason: 'A node can close its S3 port and keep running, until it is restarted.',
    issue: 'docker/products/garage/README.md#behavior-to-be-aware-of',
    when: { after: ['out-of-files'], message: ['ECONNREFUSED'], printed: ['API server exited with error'] },
  },
  {
    signature: STAYS_DOWN,
    reason: 'A node can close its administration port without a message, and go on serving S3 requests.',
    issue: 'docker/products/garage/README.md#behavior-to-be-aware-of',
    when: { after: ['out-of-files'], message: [':3903'] },
  },
  {
    signature: '*/crash/SIGSEGV',
    reason:
      'A node that has lost the layout can have a segmentation fault while it starts. The cause is unknown.',
    issue: 'docker/products/garage/README.md#behavior-to-be-aware-of',
    when: { message: ['while it was starting'], printed: ['Layout not ready'] },
  },
];
