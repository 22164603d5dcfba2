import { NOT_LINEARIZABLE as shows, type BugCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import type { Bug } from './bugs.ts';

const workload = 'register';
const nemesis = 'partition,kill,pause';

/**
 * A set still shows errors of the first second at the end of the run. At this rate a diverged node is not
 * soon replaced by a snapshot.
 */
const revolving = { workload: 'set', nemesis: 'revolving-leaders', rate: 100 };

const catalog: BugCatalog<Bug> = {
  bugs: {
    'ignores-accepted': { workload, nemesis: 'lagging-successor,kill:leader', shows },
    'breaks-promise': { ...revolving, nodes: 5, shows: ['lost', 'stale'] },
    'learns-any-ballot': { ...revolving, shows: ['lost', 'stale'] },
    'shared-ballots': { workload, nemesis: 'contested-election:bridged', shows },
    'minority-quorum': { workload, nemesis: 'partition:leader', shows },
    'snapshot-too-new': {
      workload: 'list-append',
      nemesis: 'partition:leader,kill:leader',
      shows: ['duplicate elements', 'incompatible order'],
    },
    'stale-read': { workload, nemesis: 'partition:leader', shows },
    'ack-before-sync': { workload, nemesis: 'kill:all', quorum: 'always', shows },
  },
  clean: [
    { workload, nemesis, time: '30s' },
    { workload, nemesis, time: '30s', nodes: 5 },
    { workload: 'list-append', nemesis, time: '30s' },
    { workload: 'queue', nemesis, time: '30s' },
    revolving,
  ],
};
export default catalog;
