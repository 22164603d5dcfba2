import type { ProductCatalog } from '../../seeded-bugs.ts';

const catalog: ProductCatalog = {
  flaws: {
    'stale reads': {
      workload: 'register',
      nemesis: 'partition',
      time: '15s',
      options: { reads: 'stale' },
      about: 'any server answers from its own data; documented by Nomad',
      shows: ['stale read'],
    },
  },
  clean: [
    { workload: 'register', nemesis: 'partition,kill,pause', time: '25s' },
    { workload: 'lock', nemesis: 'partition,kill,pause', time: '30s', clients: 6 },
  ],
};

export default catalog;
