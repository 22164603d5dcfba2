import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'one copy': {
      workload: 'register',
      nemesis: 'partition',
      time: '15s',
      options: { consistency: 'dangerous' },
      about: 'a write and a read need only one copy each; documented by Garage',
      shows: ['stale read'],
    },
  },
  clean: [{ workload: 'register', nemesis: 'partition,kill,pause', time: '30s' }],
};

export default catalog;
