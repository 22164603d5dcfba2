import { librarySystem } from '../../shared/local-first/library-system.ts';
import protocol from './automerge.ts';
import { known } from './known.ts';

export default librarySystem({
  name: 'automerge',
  about: 'an Automerge document on each node; sessions carry the document’s heads',
  known,
  npm: ['@automerge/automerge', 3],
  module: new URL('./automerge.ts', import.meta.url),
  protocol,
  send: 'all',
  // The rate is high because Automerge's merge bugs appear only with many concurrent updates of the same key.
  rate: 400,
  // If two writes are concurrent, one of them wins. When the winning value is deleted, the losing value reappears. No
  // single order of all writes can explain that, so the system guarantees only weak causal consistency.
  promises: ['weak-causal', 'convergence'],
  options: {
    values: {
      about: 'how numbers are stored; string stores them as editable text',
      default: 'strings',
      choices: ['numbers', 'strings'],
      variations: ['numbers', 'strings'],
    },
    patches: {
      about: 'how a watcher updates its copy: with applyPatch alone, or with its own code for deleted keys',
      default: 'library',
      choices: ['library', 'own-deletes'],
    },
  },
});
