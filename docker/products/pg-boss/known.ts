import type { KnownProblem } from 'labrys';
import { serverProblems } from '../postgresql/known.ts';

export const known: readonly KnownProblem[] = [
  ...serverProblems,
  {
    signature: '*/jobs/reordered jobs',
    reason: 'A strict FIFO queue runs the jobs of one batch in random order.',
    issue: 'docs/results/bugs-found.md#new',
    when: { message: ['in the same batch'] },
  },
  {
    signature: ['*/jobs/cancelled job ran', '*/no verdict/jobs'],
    reason: 'Canceling a job has no effect if an attempt to run the job is failing at the same moment.',
    issue: 'docs/results/bugs-found.md#new',
    when: { message: ['although it had been cancelled'] },
  },
  {
    signature: 'jobs/jobs/reordered jobs',
    reason:
      'A strict FIFO queue orders jobs by the clock of the database, so a job can overtake earlier ones if that clock goes back.',
    issue: 'docker/products/pg-boss/README.md#known-problems',
    when: { during: ['clock'] },
  },
];
