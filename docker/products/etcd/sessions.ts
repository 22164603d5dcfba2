import type { Key } from 'knossos-js';
import { sessionsClient } from '../../shared/clients/session-tokens.ts';
import { connectTo, decode, encode } from './api.ts';

interface Response {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly { readonly value?: string }[];
}

const keyOf = (key: Key): string => encode(`sessions/${key}`);

/**
 * The client for the `sessions` workload. A session's token is the revision in the header of a response. A client
 * cannot ask etcd to wait until a member has reached a given revision, so it retries any read that returns a revision
 * older than the token. etcd's request parameters do not help: a read at the token's `revision` would never show newer
 * writes, and `min_mod_revision` only filters out keys.
 */
export const revisionsClient = sessionsClient<number>(({ node, settings }) => {
  const api = connectTo(node.address('client'));
  const serializable = settings.options['reads'] === 'serializable';
  return {
    async read(key, token = 0, signal) {
      const { header, kvs } = await api.request<Response>(
        'kv/range',
        { key: keyOf(key), serializable },
        signal,
      );
      const revision = Number(header.revision);
      if (revision < token) return 'behind';
      return { value: kvs?.[0] ? Number(decode(kvs[0].value ?? '')) : null, token: revision };
    },
    async write(key, value, _, signal) {
      const { header } = await (value === null
        ? api.request<Response>('kv/deleterange', { key: keyOf(key) }, signal)
        : api.request<Response>('kv/put', { key: keyOf(key), value: encode(`${value}`) }, signal));
      return { node: node.name, token: Number(header.revision) };
    },
    merge: Math.max,
    close: () => api.close(),
  };
});
