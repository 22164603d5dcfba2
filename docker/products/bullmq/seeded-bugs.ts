import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const workload = 'jobs';

const catalog: ProductCatalog = {
  flaws: {
    'a worker whose clock is ahead, on PostgreSQL': {
      workload,
      nemesis: 'clock:@worker',
      nemesisInterval: '1s',
      time: '30s',
      options: { store: 'postgresql' },
      about: 'locks are compared with the clock of the worker that looks for stalled jobs',
      shows: ['overlapping attempts', 'duplicated job'],
    },
  },
  clean: [
    { workload, nemesis: 'kill,pause,partition,clock', time: '20s' },
    { workload, nemesis: 'kill,pause,partition', time: '20s', options: { store: 'postgresql' } },
  ],
};

export default catalog;
