import type { KnownProblem } from 'labrys';
import { NO_RECOVERY } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: NO_RECOVERY,
    reason:
      'A node that loses its unsynced directory entries soon after it has joined forgets that it was initialized.',
    issue: 'docker/products/vault/README.md#behavior-to-be-aware-of',
    when: { options: { installation: ['fresh'] }, after: ['lost-names'], message: ['not initialized'] },
  },
];
