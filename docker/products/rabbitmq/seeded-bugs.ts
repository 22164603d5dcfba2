import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const catalog: ProductCatalog = {
  flaws: {
    'no publisher confirms': {
      workload: 'queue',
      nemesis: 'kill',
      time: '30s',
      options: { confirms: 'no' },
      about: 'elements that were sent to a node that dies are lost; documented by RabbitMQ',
      shows: ['lost', 'out of order'],
    },
  },
  clean: [{ workload: 'queue', nemesis: 'partition,kill', time: '40s' }],
};

export default catalog;
