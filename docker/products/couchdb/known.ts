import type { KnownProblem } from 'labrys';
import { EXITS } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: EXITS,
    reason:
      'A node rewrites its configuration file in place without syncing it, so a crash can leave it empty, and the node then refuses to start.',
    issue: 'findings/couchdb-empty-settings.sh',
    when: { message: ['No Admin Account Found'] },
  },
  {
    signature: 'set/set-full/lost',
    reason:
      'If copying a write to the other nodes fails because of the disk, they can go on lacking it, and most reads then miss it.',
    issue: 'docker/products/couchdb/README.md#behavior-to-be-aware-of',
    when: {
      options: { conflicts: ['merge'] },
      after: ['disk-full', 'disk-error', 'out-of-files'],
      printed: ['mem3_sync shards/'],
    },
  },
];
