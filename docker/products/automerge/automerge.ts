import type * as Automerge from '@automerge/automerge';
import { syncProtocol } from '../../shared/local-first/node.ts';
import { library } from '../../shared/local-first/replica.ts';

type Entries = Record<string, number | string>;

const numberIn = (entries: Entries, key: string): number | null =>
  entries[key] === undefined ? null : Number(entries[key]);

export default syncProtocol<Automerge.Heads>(({ id, options, log, onEvent }) => {
  const A = library('@automerge/automerge') as typeof Automerge;
  /** A subscriber's copy of the document, which is built only from the patches that Automerge reports. */
  const copy: Entries = {};
  const patchCallback = (patches: Automerge.Patch[]): void => {
    const before = new Map(patches.map(({ path }) => [String(path[0]), numberIn(copy, String(path[0]))]));
    try {
      for (const patch of patches)
        if (options['patches'] === 'own-deletes' && patch.action === 'del' && patch.path.length === 1)
          delete copy[String(patch.path[0])];
        else A.applyPatch(copy, patch);
    } catch (error) {
      log(`applyPatch: ${String(error)}`);
    }
    for (const [key, value] of before) if (numberIn(copy, key) !== value) onEvent(key, numberIn(copy, key));
  };
  let doc = A.init<Entries>({ actor: id.toString(16).padStart(32, '0'), patchCallback });
  return {
    get: (key) => numberIn(doc, key),
    set(key, value) {
      doc = A.change(doc, (entries) => {
        if (value === null) delete entries[key];
        else entries[key] = options['values'] === 'strings' ? String(value) : value;
      });
      return A.getLastLocalChange(doc) as Uint8Array;
    },
    apply: (changes) => void ([doc] = A.applyChanges(doc, changes)),
    version: () => A.getHeads(doc),
    includes: (heads) => A.hasHeads(doc, heads),
  };
});
