import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const transactions = { workload: 'list-append', time: '10s' };

const catalog: ProductCatalog = {
  flaws: {
    'read committed': {
      ...transactions,
      options: { isolation: 'read-committed' },
      model: 'serializable',
      about:
        'PostgreSQL’s default: each statement has its own snapshot, so a transaction may read several states',
      shows: ['G-single-item', 'G2-item', 'internal'],
    },
    'read committed, with balances computed by the application': {
      workload: 'bank',
      time: '10s',
      options: { isolation: 'read-committed' },
      about: 'two transactions read the same balance, and the second overwrites the first (lost update)',
      shows: ['wrong total'],
    },
    'repeatable read': {
      ...transactions,
      options: { isolation: 'repeatable-read' },
      model: 'serializable',
      about: 'snapshot isolation: two transactions may each miss the other’s write (write skew)',
      shows: ['G2-item'],
    },
    'asynchronous commit': {
      workload: 'set',
      nemesis: 'kill:leader',
      time: '15s',
      options: { commit: 'off' },
      about: 'synchronous_commit=off: transactions that were acknowledged just before a crash are lost',
      shows: ['lost'],
    },
    'reads from standbys': {
      workload: 'register',
      nemesis: 'partition',
      time: '15s',
      options: { reads: 'own' },
      about: 'a standby answers from its own data, which is stale during a partition',
      shows: ['stale read'],
    },
  },
  clean: [
    { workload: 'list-append', nemesis: 'partition,pause', time: '20s' },
    { ...transactions, options: { isolation: 'repeatable-read' } },
    { workload: 'register', nemesis: 'kill,pause', time: '30s' },
  ],
};

export default catalog;
