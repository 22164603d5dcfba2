import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const workload = 'jobs';

const catalog: ProductCatalog = {
  flaws: {
    'batches in a strict queue': {
      workload,
      time: '20s',
      with: { cancel: 0 },
      about: 'the jobs of one transaction have the same creation time, and are ordered by their random ids',
      shows: ['reordered jobs'],
    },
    'cancelling a job whose attempt is failing': {
      workload,
      time: '30s',
      with: { batchOrder: false },
      about: 'a failure deletes the job and inserts it again, and a concurrent cancel finds neither row',
      shows: ['cancelled job ran'],
    },
  },
  clean: [{ workload, nemesis: 'kill,pause,partition', time: '20s', with: { batchOrder: false, cancel: 0 } }],
};

export default catalog;
