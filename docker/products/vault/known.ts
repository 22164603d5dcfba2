import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/recovery', '*/no verdict/recovery', '*/no verdict/could not run'],
    reason:
      'A node that loses its unsynced directory entries soon after it has joined forgets that it was initialized.',
    issue: 'docker/products/vault/README.md#behavior-to-be-aware-of',
    when: { after: ['lost-names'], message: ['not initialized'] },
  },
];
