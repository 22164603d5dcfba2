import { librarySystem } from '../../shared/local-first/library-system.ts';
import protocol from './loro.ts';

export default librarySystem({
  name: 'loro',
  about: 'a Loro map (LoroMap) on each node; sessions carry its version vector',
  npm: ['loro-crdt', 1],
  module: new URL('./loro.ts', import.meta.url),
  protocol,
  send: 'all',
  promises: ({ store }) => (store === 'ephemeral' ? ['convergence'] : ['causal']),
  intolerantOf: ({ store }) => (store === 'ephemeral' ? ['clock'] : []),
  swarmWorkloads: ({ store }) => (store === 'ephemeral' ? ['map', 'watch'] : ['map', 'sessions', 'watch']),
  options: {
    store: {
      about:
        'where the data is kept: in a map in a document, or in an EphemeralStore, where the latest timestamp wins',
      default: 'document',
      choices: ['document', 'ephemeral'],
    },
  },
});
