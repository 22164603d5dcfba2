import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/crash', '*/recovery', '*/no verdict/recovery', '*/no verdict/could not run'],
    reason:
      'A node rewrites its configuration file in place without syncing it, so a crash can leave it empty, and the node then refuses to start.',
    issue: 'findings/couchdb-empty-settings.sh',
    when: { message: ['No Admin Account Found'] },
  },
];
