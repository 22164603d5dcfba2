import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: '*/jobs/lost job',
    reason:
      'A job that replaces another with the same key is lost if a worker picks up the old job at that moment.',
    issue: 'https://github.com/graphile/worker/issues/580',
    when: { message: ['with the key'] },
  },
];
