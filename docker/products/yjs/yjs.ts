import type * as Yjs from 'yjs';
import { syncProtocol } from '../../shared/local-first/node.ts';
import { covers, library, type Vector } from '../../shared/local-first/replica.ts';

export default syncProtocol<Vector>(({ id, options, onEvent }) => {
  const Y = library('yjs') as typeof Yjs;
  const doc = new Y.Doc();
  doc.clientID = id;
  const map = doc.getMap<number>('map');
  const get = (key: string): number | null => map.get(key) ?? null;
  map.observe(({ changes }) => {
    for (const [key, { action }] of changes.keys) onEvent(key, action === 'delete' ? null : get(key));
  });
  const version = (): Vector => Object.fromEntries(Y.decodeStateVector(Y.encodeStateVector(doc)));
  return {
    get,
    set(key, value) {
      let update: Uint8Array = new Uint8Array();
      doc.once('update', (bytes: Uint8Array) => (update = bytes));
      doc.transact(() => {
        if (value !== null) return void map.set(key, value);
        map.delete(key);
        // A Yjs state vector counts only insertions, so a delete alone would not change it. With `deletes=counted`, we
        // add an insertion to each delete.
        if (options['deletes'] === 'counted') doc.getMap('deletes').set(String(id), key);
      });
      return update;
    },
    apply: (updates) => updates.forEach((update) => Y.applyUpdate(doc, update)),
    version,
    includes: (seen) => covers(version(), seen),
  };
});
