import type { Key } from 'knossos-js';
import { clientsOn } from 'labrys';
import counter from 'labrys/workloads/counter';
import queue from 'labrys/workloads/queue';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { create, remove, setData } from './requests.ts';
import { ZooKeeperClient } from './client.ts';

/** The parent znodes of all data, which are created before the clients start. */
export const PARENT_NODES = ['/register', '/set', '/counter', '/queue', '/ids', '/locks', '/guarded'];

const on = clientsOn((connection) => new ZooKeeperClient(connection));

/** Stores each register in its own znode. */
const registerClient = on(register, (client) => {
  const pathOf = (key: Key): string => `/register/${key}`;
  return {
    async read({ key, form, signal }) {
      const found = await client.getData(pathOf(key), signal, form);
      return found === undefined ? null : Number(found.data);
    },
    async write({ key, value, form, signal }) {
      await client.write(pathOf(key), `${value}`, signal, form);
    },
    async cas({ key, value: [from, to], form, signal }) {
      return await client.update(
        pathOf(key),
        signal,
        (data) => (data === `${from}` ? `${to}` : undefined),
        form,
      );
    },
  };
});

/** Stores each set as a znode, and its elements as the names of that znode's children. */
const setClient = on(set, (client) => {
  const pathOf = (key: Key): string => `/set/${key}`;
  return {
    async add({ key, value, form, signal }) {
      await client.createWithParent(`${pathOf(key)}/${value}`, signal, form);
    },
    read: async ({ key, form, signal }) => (await client.getChildren(pathOf(key), signal, form)).map(Number),
  };
});

/** Stores each counter in a znode, and increments it with a read followed by a conditional write. */
const counterClient = on(counter, (client) => {
  const pathOf = (key: Key): string => `/counter/${key}`;
  return {
    read: async ({ key, form, signal }) =>
      Number((await client.getData(pathOf(key), signal, form))?.data ?? 0),
    async add({ key, value, form, signal }) {
      await client.update(pathOf(key), signal, (data) => `${Number(data ?? 0) + value}`, form);
    },
  };
});

/**
 * Follows ZooKeeper's recipe for queues. Each element is a sequential znode whose name consists of the element and the
 * sequence number. A client dequeues by deleting the first znode. If another client deletes it first, the client tries
 * the next znode.
 */
const queueClient = on(queue, (client) => {
  const pathOf = (key: Key): string => `/queue/${key}`;
  return {
    async enqueue({ key, value, form, signal }) {
      await client.ensureExists(pathOf(key), signal);
      await create(
        await client.session(),
        `${pathOf(key)}/${value}-`,
        '',
        'persistent sequential',
        signal,
        form,
      );
    },
    async dequeue({ key, form, signal }) {
      for (;;) {
        const names = await client.getChildren(pathOf(key), signal, form);
        if (names.length === 0) return null;
        const inOrder = names
          .map((name) => name.split('-'))
          .toSorted(([, a = ''], [, b = '']) => (a < b ? -1 : 1));
        const session = await client.session();
        for (const [element, number] of inOrder)
          if (await remove(session, `${pathOf(key)}/${element}-${number}`, signal, form))
            return Number(element);
      }
    },
  };
});

/** Uses the transaction id (zxid) of a write as the id, since no two writes have the same zxid. */
const uniqueIdsClient = on(uniqueIds, (client) => ({
  generate: async ({ form, signal }) =>
    Number(await setData(await client.session(), '/ids', '', -1, signal, form)),
}));

export const clients = [registerClient, setClient, counterClient, queueClient, uniqueIdsClient];
