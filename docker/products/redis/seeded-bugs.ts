import type { ProductCatalog } from '../../../harness/kit/testing/bug-catalog.ts';

const isolatedLeader = { nemesis: 'partition:leader', time: '20s' };

const catalog: ProductCatalog = {
  flaws: {
    'asynchronous replication': {
      ...isolatedLeader,
      workload: 'set',
      about: 'writes that an isolated primary acknowledges are lost after a failover; documented by Redis',
      shows: ['lost'],
    },
    'min-replicas-to-write': {
      ...isolatedLeader,
      workload: 'set',
      options: { 'min-replicas': '1' },
      about: 'an isolated primary stops accepting writes after 2 s, so fewer acknowledged writes are lost',
      shows: ['lost'],
    },
    'WAIT, and reads': {
      ...isolatedLeader,
      workload: 'register',
      options: { wait: '1' },
      about: 'reads return writes that no replica has acknowledged, and that a failover discards',
      shows: [
        'stale read',
        'lost write',
        'aborted read',
        'lost update',
        'read from the future',
        'not linearizable',
      ],
    },
    'no persistence': {
      workload: 'set',
      nemesis: 'kill:leader',
      time: '20s',
      options: { aof: 'off' },
      about:
        'a primary that restarts before Sentinel notices is empty, and its replicas copy the empty data set',
      shows: ['lost'],
    },
  },
  clean: [
    { workload: 'register', time: '20s' },
    { workload: 'queue', time: '20s' },
    { workload: 'list-append', time: '20s', nemesis: 'partition:clients' },
  ],
};

export default catalog;
