import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: '*/stored data/wrong result of random commands',
    reason: 'Grouping by a hinted hashed index loses numbers that differ only in their fractions.',
    issue: 'findings/mongodb-hashed-distinct.sh',
    when: { versions: ['8.3'], message: ['{"$nin":[]}}},{"$group":{"_id":"$n"}}],"hint"'] },
  },
];
