import { NotApplied } from 'labrys';
import { type Batch, differences, WAIT_MS, watchClientOn } from '../../shared/clients/watch-client.ts';
import { ConsulApi, encode, type StoredKey } from './api.ts';

const PREFIX = 'watch/';

/** The result of listing the watched keys, together with the `X-Consul-Index` header of the response. */
interface Listing {
  readonly index: number;
  readonly entries: ReadonlyMap<string, number>;
}

const entriesOf = (keys: readonly StoredKey[]): Map<string, number> =>
  new Map(keys.map(({ Key, Value }) => [Key.slice(PREFIX.length), Number(atob(Value ?? ''))]));

/**
 * Watches a directory by listing it repeatedly with blocking queries, and derives events from the differences between
 * consecutive listings. Like `consul watch`, the client ignores a listing whose `X-Consul-Index` is unchanged, but
 * accepts a listing whose index has decreased.
 */
export const watchClient = watchClientOn<Listing>((connection) => {
  const api = new ConsulApi(connection);
  const { node, settings } = connection;
  const after = async (last: Listing, signal: AbortSignal): Promise<Batch<Listing>> => {
    const query = `recurse&${settings.options['reads'] ?? 'consistent'}&index=${last.index}&wait=${WAIT_MS}ms`;
    const reply = await fetch(`http://${node.address('http')}/v1/kv/${PREFIX}?${query}`, { signal });
    const text = await reply.text();
    if (!reply.ok && reply.status !== 404)
      throw new NotApplied(`Consul answered ${reply.status}: ${text.slice(0, 200)}`);
    const index = Number(reply.headers.get('x-consul-index'));
    if (index === last.index) return { events: [], position: last };
    const entries = entriesOf(reply.ok ? (JSON.parse(text) as StoredKey[]) : []);
    return { events: differences(last.entries, entries), position: { index, entries } };
  };
  return {
    async write({ key, value, signal }) {
      await api.transact([{ Verb: 'set', Key: PREFIX + key, Value: encode(`${value}`) }], signal);
    },
    async delete({ key, signal }) {
      await api.transact([{ Verb: 'delete', Key: PREFIX + key }], signal);
    },
    read: async ({ key, signal }) => entriesOf(await api.list(PREFIX + key, signal)).get(`${key}`) ?? null,
    entries: (signal) => after({ index: 0, entries: new Map() }, signal),
    resume: () => ({ next: after, close: () => {} }),
    close: () => api.close(),
  };
});
