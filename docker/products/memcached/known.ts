import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/recovery', '*/no verdict/recovery'],
    reason: 'A server that could not accept a connection may never accept one again.',
    issue: 'docker/products/memcached/README.md#known-problems',
    when: { after: ['out-of-files'], message: ['accept4()'] },
  },
];
