import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'writes in one millisecond': {
      workload: 'map',
      time: '10s',
      options: { store: 'ephemeral' },
      about: 'of two writes to an ephemeral store in one millisecond, each node keeps another',
      shows: ['diverged'],
    },
  },
  clean: ['map', 'sessions', 'watch'].map((workload) => ({
    workload,
    nemesis: 'partition,kill',
    time: '15s',
  })),
};

export default catalog;
