import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const isolatedPrimary = { nemesis: 'partition:leader', time: '30s' };

const catalog: ProductCatalog = {
  flaws: {
    'write concern 1': {
      ...isolatedPrimary,
      workload: 'set',
      options: { 'write-concern': '1' },
      about: 'writes that an isolated primary acknowledges are rolled back; documented by MongoDB',
      shows: ['lost'],
    },
    'local reads': {
      ...isolatedPrimary,
      workload: 'register',
      options: { reads: 'local' },
      about:
        'MongoDB’s default: an isolated primary still answers, with old values and with writes that are rolled back',
      shows: ['stale read', 'lost write'],
    },
    'reads from secondaries': {
      workload: 'register',
      nemesis: 'partition',
      time: '20s',
      options: { reads: 'own' },
      about: 'a secondary may lag behind; documented by MongoDB',
      shows: ['stale read'],
    },
    'write skew': {
      workload: 'list-append',
      time: '10s',
      model: 'serializable',
      about:
        'transactions read from a snapshot: two may each miss what the other writes; documented by MongoDB',
      shows: ['G2-item'],
    },
  },
  clean: [
    { workload: 'register', nemesis: 'partition,kill,pause', time: '40s' },
    { workload: 'set', nemesis: 'partition,kill', time: '30s' },
    {
      workload: 'list-append',
      nemesis: 'partition,kill',
      time: '30s',
      model: 'snapshot-isolation',
    },
  ],
};

export default catalog;
