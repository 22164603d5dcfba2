import { librarySystem } from '../../shared/local-first/library-system.ts';
import protocol from './yjs.ts';
import { known } from './known.ts';

export default librarySystem({
  name: 'yjs',
  about: 'a Yjs map (Y.Map) on each node; sessions carry its state vector',
  known,
  npm: ['yjs', 13],
  module: new URL('./yjs.ts', import.meta.url),
  protocol,
  send: 'own',
  // Among concurrent writes, the write with the higher client id wins. No single order of all writes can then explain
  // the values of all keys, so the system guarantees only weak causal consistency.
  promises: ['weak-causal', 'convergence'],
  // Yjs leaves causality to the transport, so sessions have something to check only if updates arrive in causal order.
  swarmWorkloads: ({ send }) => ['map', ...(send === 'all' ? ['sessions'] : []), 'watch'],
  options: {
    deletes: {
      about:
        'with counted, every delete is paired with a write to another map, so that it changes the state vector',
      default: 'counted',
      choices: ['counted', 'plain'],
    },
  },
});
