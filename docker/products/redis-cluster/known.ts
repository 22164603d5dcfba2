import type { KnownProblem } from 'labrys';
import { EXITS, POWER_FAILURES } from '../../shared/signatures.ts';
import { failoverProblems } from '../redis/known.ts';

export const known: readonly KnownProblem[] = [
  ...failoverProblems,
  {
    signature: EXITS,
    reason:
      'A node overwrites nodes.conf in place, so a power failure can leave a file that it refuses to read.',
    issue: 'https://github.com/redis/redis/pull/10924',
    when: {
      versions: ['7.0'],
      after: POWER_FAILURES,
      message: ['corrupted cluster config file'],
    },
  },
];
