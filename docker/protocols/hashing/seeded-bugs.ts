import { NOT_LINEARIZABLE, type BugCatalog } from '../../../harness/kit/testing/bug-catalog.ts';
import type { Bug } from './bugs.ts';

const workload = 'hash-slots';
const shows = [...NOT_LINEARIZABLE, 'two owners', 'key without an owner'];

const catalog: BugCatalog<Bug> = {
  bugs: {
    'serves-anything': { workload, time: '20s', shows },
    'serves-while-moving': { workload, time: '30s', shows },
    'forgets-what-left': { workload, nemesis: 'kill', time: '30s', shows },
    'receives-again': {
      workload,
      with: { every: '0.3', keys: '60' },
      nemesis: 'lossy',
      time: '40s',
      shows,
    },
    'deletes-first': { workload, nemesis: 'partition,kill', time: '20s', shows },
  },
  flaws: {
    modulo: {
      workload,
      options: { scheme: 'modulo' },
      time: '10s',
      about:
        'when a member joins or leaves, a key stays only if both remainders are equal: from 3 members to 4, three of four keys move (Karger and others 1997)',
      shows: ['moved too many keys'],
    },
    'a ring without virtual nodes': {
      workload,
      options: { scheme: 'ring', points: '1' },
      time: '30s',
      about:
        'with one point per member the shares are random: the largest of n is about log n times the average (Karger and others 1997)',
      shows: ['out of balance', 'moved too many keys'],
    },
  },
  clean: [
    { workload, nemesis: 'partition,kill,pause', time: '30s' },
    { workload, options: { scheme: 'ring' }, nemesis: 'partition,kill,pause', time: '30s' },
    {
      workload,
      options: { scheme: 'modulo' },
      with: { moves: '0' },
      nemesis: 'partition,kill,pause',
      time: '30s',
    },
  ],
};
export default catalog;
