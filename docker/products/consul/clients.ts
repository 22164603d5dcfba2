import { clientsOn, NotApplied } from 'labrys';
import queue from 'labrys/workloads/queue';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { bankOn, counterOn, listAppendOn, registerOn } from '../../shared/clients/versioned-store.ts';
import { ConsulApi, consulStore, encode, type StoredKey } from './api.ts';

/**
 * The maximum number of attempts at a dequeue, which is retried if another client takes the element first. If every
 * attempt fails, nothing was dequeued.
 */
const MAX_ATTEMPTS = 8;

const elementOf = ({ Key }: StoredKey): number => Number(Key.split('/').at(-1));

const on = clientsOn((connection) => new ConsulApi(connection));

/** Stores each set as a directory in the key-value store, with one key per element. */
const setClient = on(set, (api) => ({
  async add({ key, value, signal }) {
    await api.transact([{ Verb: 'set', Key: `set/${key}/${value}`, Value: '' }], signal);
  },
  read: async ({ key, signal }) => (await api.list(`set/${key}/`, signal)).map(elementOf),
}));

/**
 * Stores each element of a queue as a key. The head of the queue is the key that was created first, and a client
 * dequeues it by deleting it.
 */
const queueClient = on(queue, (api) => ({
  async enqueue({ key, value, signal }) {
    await api.transact([{ Verb: 'set', Key: `queue/${key}/${value}`, Value: '' }], signal);
  },
  async dequeue({ key, signal }) {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const elements = await api.list(`queue/${key}/`, signal);
      const [first] = elements.toSorted((a, b) => a.CreateIndex - b.CreateIndex);
      if (first === undefined) return null;
      if (await api.remove(first, signal)) return elementOf(first);
    }
    throw new NotApplied(`another client dequeued the element first in each of ${MAX_ATTEMPTS} attempts`);
  },
}));

/**
 * Generates each id by writing to a key and returning the Raft index of that write. Each write uses a new value,
 * because Consul ignores a write that does not change the value, and would return the previous index again.
 */
const uniqueIdsClient = on(uniqueIds, (api, connection) => {
  let written = 0;
  return {
    async generate({ signal }) {
      const Value = encode(`${connection.process} ${written++}`);
      const [stored] = (await api.transact([{ Verb: 'set', Key: 'ids', Value }], signal)) ?? [];
      return (stored as StoredKey).ModifyIndex;
    },
  };
});

export const clients = [
  registerOn(consulStore),
  setClient,
  listAppendOn(consulStore),
  counterOn(consulStore),
  bankOn(consulStore),
  queueClient,
  uniqueIdsClient,
];
