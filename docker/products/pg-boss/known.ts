import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: '*/jobs/reordered jobs',
    reason: 'A strict FIFO queue runs the jobs of one batch in random order.',
    issue: 'docs/bugs-found.md#new',
    when: { message: ['in the same batch'] },
  },
];
