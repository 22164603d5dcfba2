import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'wan profile': {
      workload: 'membership',
      time: '10s',
      options: { profile: 'wan' },
      about: 'the timeouts for wide-area networks are longer than the required detection time',
      shows: ['undetected failure'],
    },
  },
  clean: [
    { workload: 'membership', time: '10s' },
    { workload: 'membership', nemesis: 'partition,kill', time: '30s' },
  ],
};

export default catalog;
