import { clientsOn } from 'labrys';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { bankOn, counterOn, listAppendOn } from '../../shared/clients/versioned-store.ts';
import { connectTo, decode, encode } from './api.ts';
import { keysOf } from './forms.ts';
import { etcdStore } from './store.ts';

const registerKey = (key: string | number): string => encode(`register/${key}`);

const on = clientsOn(({ node, settings }) => {
  const api = connectTo(node.address('client'));
  return { ...api, keys: keysOf(api, settings) };
});

/** Stores each register under its own etcd key. */
export const registerClient = on(register, ({ keys }) => ({
  async read(call) {
    const [stored] = await keys.read({ key: registerKey(call.key) }, call);
    return stored === undefined ? null : Number(decode(stored.value ?? ''));
  },
  write: (call) => keys.put(registerKey(call.key), encode(`${call.value}`), call),
  delete: (call) => keys.delete(registerKey(call.key), call),
  cas: (call) =>
    keys.compareAndSet(registerKey(call.key), encode(`${call.value[0]}`), encode(`${call.value[1]}`), call),
}));

/**
 * Stores each element as its own key under the set's prefix, so additions do not conflict. A range request reads the
 * whole set at one revision.
 */
export const setClient = on(set, ({ keys }) => ({
  add: (call) => keys.put(encode(`set/${call.key}/${call.value}`), '', call),
  async read(call) {
    // In ASCII, `0` follows `/`, so this range contains all keys with the prefix.
    const all = { key: encode(`set/${call.key}/`), range_end: encode(`set/${call.key}0`), keys_only: true };
    return (await keys.read(all, call)).map(({ key }) => Number(decode(key).split('/').at(-1)));
  },
}));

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
