import type { Connection } from 'labrys';
import type { VersionedStore } from '../../shared/clients/versioned-store.ts';
import { connectTo, decode, encode } from './api.ts';

/**
 * Adapts etcd to {@link VersionedStore}. Transactions compare revisions, as etcd's own `concurrency.STM` does. A
 * missing key has the revision 0.
 */
export function etcdStore({ node, settings }: Connection): VersionedStore {
  const api = connectTo(node.address('client'));
  const serializable = settings.options['reads'] === 'serializable';
  return {
    async read(keys, signal) {
      const answer = await api.request<{
        responses: readonly {
          response_range: { kvs?: readonly { value?: string; mod_revision: string }[] };
        }[];
      }>(
        'kv/txn',
        { success: keys.map((key) => ({ request_range: { key: encode(key), serializable } })) },
        signal,
      );
      return keys.map((key, i) => {
        const stored = answer.responses[i]?.response_range.kvs?.[0];
        return {
          key,
          value: stored && decode(stored.value ?? ''),
          version: stored?.mod_revision ?? '0',
        };
      });
    },
    async commit(unchanged, values, signal) {
      const answer = await api.request<{ succeeded?: boolean }>(
        'kv/txn',
        {
          compare: unchanged.map(({ key, version }) => ({
            key: encode(key),
            target: 'MOD',
            result: 'EQUAL',
            mod_revision: version,
          })),
          success: [...values].map(([key, value]) => ({
            request_put: { key: encode(key), value: encode(value) },
          })),
        },
        signal,
      );
      return answer.succeeded === true;
    },
    close: () => api.close(),
  };
}
