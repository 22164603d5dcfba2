import { clientsOn, type Settings } from 'labrys';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { bankOn, counterOn, listAppendOn } from '../versioned-store.ts';
import { type EtcdApi, connectTo, decode, encode } from './api.ts';
import { etcdStore } from './store.ts';
import { writerOn } from './writes.ts';

interface RangeResponse {
  readonly kvs?: readonly {
    readonly key: string;
    readonly value?: string;
    readonly mod_revision?: string;
  }[];
}

const registerKey = (key: string | number): string => encode(`register/${key}`);

const on = clientsOn(({ node, settings }) => {
  const api = connectTo(node.address('client'));
  return { ...api, put: writerOn(api, settings) };
});

/** Stores each register under its own etcd key. */
export const registerClient = on(register, (api, { settings }) => ({
  async read({ key, signal }) {
    const { kvs = [] } = await range(api, { key: registerKey(key) }, settings, signal);
    return kvs[0] === undefined ? null : Number(decode(kvs[0].value ?? ''));
  },
  write: ({ key, value, signal }) => api.put(registerKey(key), encode(`${value}`), signal),
  delete: async ({ key, signal }) =>
    void (await api.request('kv/deleterange', { key: registerKey(key) }, signal)),
  /**
   * Performs a compare-and-set. It compares the key's value rather than its revision, because the client would need an
   * extra read to learn the revision.
   */
  async cas({ key, value: [from, to], signal }) {
    const answer = await api.request<{ succeeded?: boolean }>(
      'kv/txn',
      {
        compare: [{ key: registerKey(key), target: 'VALUE', result: 'EQUAL', value: encode(`${from}`) }],
        success: [{ request_put: { key: registerKey(key), value: encode(`${to}`) } }],
      },
      signal,
    );
    return answer.succeeded === true;
  },
}));

/**
 * Stores each element as its own key under the set's prefix, so additions do not conflict. A single range request reads
 * the whole set at one revision.
 */
export const setClient = on(set, (api, { settings }) => ({
  add: ({ key, value, signal }) => api.put(encode(`set/${key}/${value}`), '', signal),
  async read({ key, signal }) {
    // In ASCII, `0` follows `/`, so this range contains all keys with the prefix.
    const all = { key: encode(`set/${key}/`), range_end: encode(`set/${key}0`), keys_only: true };
    const { kvs = [] } = await range(api, all, settings, signal);
    return kvs.map((kv) => Number(decode(kv.key).split('/').at(-1)));
  },
}));

function range(
  api: EtcdApi,
  what: object,
  { options }: Settings,
  signal: AbortSignal,
): Promise<RangeResponse> {
  return api.request('kv/range', { ...what, serializable: options['reads'] === 'serializable' }, signal);
}

/** Uses the revision of a write as the id, since no two writes have the same revision. */
export const uniqueIdsClient = on(uniqueIds, (api) => ({
  async generate({ signal }) {
    const { header } = await api.request<{ header: { revision: string } }>(
      'kv/put',
      { key: encode('ids'), value: '' },
      signal,
    );
    return Number(header.revision);
  },
}));

export const listAppendClient = listAppendOn(etcdStore);
export const bankClient = bankOn(etcdStore);
export const counterClient = counterOn(etcdStore);
