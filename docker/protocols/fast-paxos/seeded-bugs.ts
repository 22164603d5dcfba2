import type { BugCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import type { Bug } from './bugs.ts';

const workload = 'consensus';
const shows = ['disagreement', 'decided twice'];

const catalog: BugCatalog<Bug> = {
  bugs: {
    'majority-fast-quorum': { workload, nemesis: 'partition,kill', time: '30s', shows },
    'any-voted-value': { workload, nemesis: 'partition,kill', time: '30s', shows },
    'second-vote': { workload, time: '10s', shows },
    'late-fast-vote': { workload, time: '10s', shows },
    'answer-before-sync': { workload, nemesis: 'kill', time: '30s', shows },
  },
  clean: [
    { workload, nemesis: 'partition,kill,pause', time: '30s' },
    { workload, nemesis: 'partition,kill,pause', time: '30s', nodes: 3 },
  ],
};
export default catalog;
