import type { BugCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import type { Bug, Coordination } from './bugs.ts';

const workload = 'orders';
const coordinatedBy = (coordination: Coordination) => ({ workload, time: '15s', options: { coordination } });
const [outbox, messages, tcc, saga] = [
  coordinatedBy('outbox'),
  coordinatedBy('messages'),
  coordinatedBy('tcc'),
  coordinatedBy('saga'),
];
const chaos = { nemesis: 'chaos', quorum: 'always', rate: 30, time: '20s' } as const;
const disagreement = ['orders and payments disagree', 'unfinished order'];

const catalog: BugCatalog<Bug> = {
  bugs: {
    'dual-write': { ...outbox, nemesis: 'kill:@queue', shows: disagreement },
    'marks-before-sending': { ...outbox, nemesis: 'kill:@queue', shows: disagreement },
    'no-deduplication': { ...outbox, nemesis: 'partition,kill', shows: ['charged twice', 'refunded twice'] },
    'gives-up': { ...outbox, nemesis: 'partition,kill', time: '30s', shows: disagreement },
    'commits-first': { ...messages, ...chaos, shows: disagreement },
    'no-check-back': { ...messages, nemesis: 'kill:@queue', shows: disagreement },
    'unknown-is-commit': { ...messages, ...chaos, shows: disagreement },
    'forgets-cancel': { ...tcc, nemesis: 'pause:@queue', shows: ['hold not released'] },
    'hold-expires': { ...tcc, nemesis: 'partition,kill', time: '30s', shows: disagreement },
    'confirms-once': { ...tcc, nemesis: 'partition,kill', time: '30s', shows: ['hold not released'] },
    'confirms-before-sync': { ...tcc, ...chaos, shows: disagreement },
    'refunds-twice': { ...saga, nemesis: 'partition,kill', shows: ['refunded twice'] },
    'skips-uncertain-step': { ...saga, nemesis: 'partition,kill', shows: disagreement },
    'forgets-saga': { ...saga, nemesis: 'kill', shows: disagreement },
  },
  clean: [outbox, messages, tcc, saga].map((trial) => ({
    ...trial,
    nemesis: 'partition,kill,pause',
    time: '30s',
  })),
};
export default catalog;
