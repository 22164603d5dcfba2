import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'no file': {
      workload: 'set',
      nemesis: 'kill',
      time: '15s',
      quorum: 'always',
      options: { store: 'memory' },
      about: 'by default, the development server keeps everything in memory',
      shows: ['lost'],
    },
  },
  clean: [{ workload: 'set', nemesis: 'kill,pause', time: '25s', quorum: 'always' }],
};

export default catalog;
