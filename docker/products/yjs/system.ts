import { librarySystem } from '../local-first/library-system.ts';
import protocol from './yjs.ts';

export default librarySystem({
  name: 'yjs',
  about: 'a Y.Map of Yjs at each node; sessions carry its state vector',
  npm: ['yjs', 13],
  module: new URL('./yjs.ts', import.meta.url),
  protocol,
  send: 'own',
  // Of concurrent writes, the one with the higher client id wins, so no single order of all writes explains all keys.
  promises: ['weak-causal', 'convergence'],
  options: {
    deletes: {
      about: 'counted: a delete comes with a write to another map, so that it changes the state vector',
      default: 'counted',
      choices: ['counted', 'plain'],
    },
  },
});
