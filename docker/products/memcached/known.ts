import type { KnownProblem } from 'labrys';
import { NO_RECOVERY } from '../../shared/signatures.ts';

export const known: readonly KnownProblem[] = [
  {
    signature: NO_RECOVERY,
    reason: 'A server that could not accept a connection may never accept one again.',
    issue: 'docker/products/memcached/README.md#known-problems',
    when: { after: ['out-of-files'], message: ['accept4()'] },
  },
];
