import { NOT_LINEARIZABLE as shows, type BugCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import type { Bug } from './bugs.ts';

const workload = 'register';
const nemesis = 'partition,kill,pause';

const catalog: BugCatalog<Bug> = {
  bugs: {
    'stale-read': { workload, nemesis: 'partition:leader', shows },
    'long-lease': { workload, nemesis: 'unasked-leader', shows },
    'vote-not-persisted': { workload, nemesis: 'partition,kill:leader', nodes: 5, shows },
    'vote-before-sync': { workload, nemesis: 'contested-election:forgotten', shows },
    'votes-for-anyone': { workload, nemesis, shows },
    'compares-lengths': { workload, nemesis: 'returning-leader', quorum: 'always', shows },
    'counts-old-terms': {
      workload: 'set',
      options: { batch: '1' },
      nemesis: 'figure-eight',
      rate: 30,
      shows: ['lost', 'stale'],
    },
    'ack-before-commit': { workload, nemesis: 'partition:leader', shows },
    'no-truncate': { workload, nemesis: 'partition:leader', shows },
    'ack-before-sync': { workload, nemesis: 'kill:all', quorum: 'always', shows },
    'snapshot-loses-tail': { workload: 'set', shows: ['lost', 'stale'] },
    'counts-sent': { workload, options: { pipeline: '8' }, nemesis: 'partition:leader', shows },
    'transfer-without-vote': { workload, options: { transfer: '1000' }, shows },
    'early-change': { workload, nodes: 4, nemesis: 'rival-changes', shows },
    'overlapping-changes': { workload, nodes: 5, nemesis: 'rival-changes', shows },
  },
  clean: [
    { workload, nemesis },
    { workload: 'set', nemesis },
    { workload: 'queue', nemesis },
    { workload: 'lock', nemesis },
    { workload, nemesis, options: { pipeline: '8', transfer: '1500' } },
    { workload, nemesis, nodes: 5 },
    { workload, nemesis: 'membership,partition,kill,pause' },
    { workload, nemesis: 'rival-changes', nodes: 4 },
    { workload, nemesis: 'revolving-leaders' },
    { workload: 'set', nemesis: 'figure-eight' },
  ],
};
export default catalog;
