import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const serializable = { nemesis: 'partition', time: '20s', options: { reads: 'serializable' } };

const catalog: ProductCatalog = {
  flaws: {
    'serializable reads': {
      ...serializable,
      workload: 'register',
      about: 'a member answers from its local data, which is stale during a partition; documented by etcd',
      shows: ['stale read'],
    },
  },
  clean: [
    { workload: 'register', nemesis: 'partition,kill', time: '30s' },
    { workload: 'queue', nemesis: 'partition,kill', time: '30s' },
  ],
};

export default catalog;
