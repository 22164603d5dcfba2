import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'asynchronous replication': {
      workload: 'set',
      nemesis: 'partition:leader',
      time: '20s',
      with: { sets: '30' },
      about:
        'writes that an isolated primary acknowledges are lost when its replica takes over; documented by Redis',
      shows: ['lost'],
    },
  },
  clean: [{ workload: 'register', time: '20s' }],
};

export default catalog;
