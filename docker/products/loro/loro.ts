import type * as Loro from 'loro-crdt';
import { syncProtocol } from '../../shared/local-first/node.ts';
import { covers, library, type OpenReplica, type Vector } from '../../shared/local-first/replica.ts';

/** The timeout for entries of an ephemeral store, which is long enough that none expires during a run. */
const TIMEOUT_MS = 1e10;

const openDocument: OpenReplica<Vector> = ({ id, onEvent }) => {
  const doc = new (library('loro-crdt') as typeof Loro).LoroDoc();
  doc.setPeerId(id);
  const map = doc.getMap('map');
  map.subscribe(({ events }) => {
    for (const { diff } of events)
      for (const [key, value] of Object.entries((diff as Loro.MapDiff).updated))
        onEvent(key, (value as number | undefined) ?? null);
  });
  const version = (): Vector => Object.fromEntries([...doc.version().toJSON()].toSorted());
  return {
    get: (key) => (map.get(key) as number | undefined) ?? null,
    set(key, value) {
      const from = doc.version();
      if (value === null) map.delete(key);
      else map.set(key, value);
      doc.commit();
      return doc.export({ mode: 'update', from });
    },
    apply: (updates) => void doc.importBatch(updates),
    version,
    includes: (seen) => covers(version(), seen),
  };
};

/**
 * Opens a replica that is backed by Loro's ephemeral store, which has no version vectors. We bypass the wrapper class
 * `EphemeralStore`, because it adds only a real-time timer.
 */
const openEphemeral: OpenReplica<Vector> = ({ onEvent }) => {
  const store = new (library('loro-crdt') as typeof Loro).EphemeralStoreWasm(TIMEOUT_MS);
  const get = (key: string): number | null => (store.get(key) as number | undefined) ?? null;
  store.subscribe(({ added, updated, removed }) => {
    for (const key of [...added, ...updated, ...removed]) onEvent(key, get(key));
  });
  return {
    get,
    set(key, value) {
      if (value === null) store.delete(key);
      else store.set(key, value);
      return store.encode(key);
    },
    apply: (updates) => updates.forEach((update) => store.apply(update)),
    version: () => ({}),
    includes: () => true,
  };
};

export default syncProtocol<Vector>((context) =>
  (context.options['store'] === 'ephemeral' ? openEphemeral : openDocument)(context),
);
