import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'default consistency': {
      workload: 'register',
      nemesis: 'partition:one',
      time: '20s',
      quorum: 'never',
      options: { consistency: 'before-on-primary-failover' },
      about: 'MySQL’s default: a secondary answers reads before it has applied the latest writes',
      shows: ['stale read'],
    },
    'no fence': {
      workload: 'register',
      nemesis: 'zombie-leader,kill:one',
      time: '60s',
      rate: 40,
      quorum: 'never',
      options: { fence: 'no' },
      about: 'MySQL’s default: a server that is not in the group answers reads with its old data',
      shows: ['stale read'],
    },
  },
  clean: [{ workload: 'register', nemesis: 'partition,kill,pause', time: '40s', quorum: 'never' }],
};

export default catalog;
