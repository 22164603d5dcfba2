import type { BugCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import type { Bug } from './bugs.ts';

const workload = 'sessions';
const shows = ['read your writes', 'monotonic reads'];
const kill = { workload, nemesis: 'kill', time: '30s' };

const catalog: BugCatalog<Bug> = {
  bugs: {
    'replicates-later': { ...kill, shows },
    'reads-own-copy': { ...kill, shows },
    'no-write-back': { workload, nemesis: 'partition,kill,pause', time: '30s', shows },
    'central-before-sync': {
      ...kill,
      options: { store: 'central' },
      quorum: 'always',
      nemesis: 'kill:all',
      shows,
    },
    'cookie-not-renewed': { workload, options: { store: 'cookie' }, time: '10s', shows },
  },
  flaws: {
    'sticky sessions': {
      ...kill,
      options: { store: 'sticky' },
      about: 'a session is lost when the node that its client sticks to crashes, since no other node has it',
      shows,
    },
  },
  clean: [
    { workload, nemesis: 'partition,kill,pause', time: '30s' },
    { workload, options: { store: 'central' }, nemesis: 'partition,kill,pause', time: '30s' },
    { workload, options: { store: 'cookie' }, nemesis: 'partition,kill,pause', time: '30s' },
  ],
};
export default catalog;
