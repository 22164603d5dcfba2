import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'refused patch': {
      workload: 'watch',
      time: '3s',
      rate: 150,
      about: 'applyPatch refuses the patch for a deleted key',
      shows: ['wrong copy', 'event without cause'],
    },
  },
  clean: [
    { workload: 'map', time: '10s' },
    {
      workload: 'sessions',
      with: { deletes: 0 },
      model: 'causal',
      rate: 150,
      nemesis: 'partition,kill',
      time: '15s',
    },
  ],
};

export default catalog;
