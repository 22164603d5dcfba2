import type { KnownProblem } from 'labrys';

export const known: readonly KnownProblem[] = [
  {
    signature: ['*/bank/wrong total', '*/bank/impossible balances'],
    reason: 'With the default settings of this version, transactions on different servers lose updates.',
    issue: 'https://jepsen.io/blog/2026-03-16-mariadb-galera-cluster-12.1.2',
    when: { versions: ['10.11'] },
  },
];
