import type { Key } from 'knossos-js';
import { clientsOn } from 'labrys';
import lock from 'labrys/workloads/lock';
import set from 'labrys/workloads/set';
import { counterOn, registerOn } from '../../shared/clients/versioned-store.ts';
import { nomadStore, Variables } from './api.ts';

/** The shortest lease that Nomad allows. */
const LEASE_S = 10;

const on = clientsOn((connection) => new Variables(connection));

/** Stores each set as a directory, with one variable per element. */
const setClient = on(set, (variables) => ({
  async add({ key, value, signal }) {
    await variables.put(`set/${key}/${value}`, { Items: { element: `${value}` } }, signal);
  },
  read: async ({ key, signal }) =>
    (await variables.list(`set/${key}/`, signal)).map(({ Path }) => Number(Path.split('/').at(-1))),
}));

/**
 * Implements each lock as a variable. The protected resource is the variable's content, because Nomad rejects writes
 * that do not carry the lock's id. The fencing token is the Raft index at which the lock was acquired.
 */
const lockClient = on(lock, (variables, { process, settings }) => {
  const held = new Map<Key, { readonly ID: string; index: number }>();
  const checksIndex = settings.options['holder-writes'] !== 'plain';
  let uses = 0;
  return {
    async acquire({ key, signal }) {
      const Lock = { TTL: `${LEASE_S}s`, LockDelay: '1ms' };
      const locked = await variables.put(
        `lock/${key}`,
        { Items: { work: 'none' }, Lock },
        signal,
        'lock-acquire',
      );
      if (locked === undefined) return false;
      held.set(key, { ID: locked.Lock?.ID as string, index: locked.ModifyIndex });
      return [locked.ModifyIndex, 1000 * LEASE_S] as const;
    },
    async use({ key, signal }) {
      const hold = held.get(key);
      if (hold === undefined) return false;
      const content = { Items: { work: `${process} ${uses++}` }, Lock: { ID: hold.ID } };
      const written = await variables.put(
        `lock/${key}`,
        content,
        signal,
        checksIndex ? `cas=${hold.index}` : '',
      );
      hold.index = written?.ModifyIndex ?? hold.index;
      return written !== undefined;
    },
    async release({ key, signal }) {
      const { ID } = held.get(key) ?? {};
      held.delete(key);
      if (ID === undefined) return false;
      return (await variables.put(`lock/${key}`, { Lock: { ID } }, signal, 'lock-release')) !== undefined;
    },
  };
});

export const clients = [registerOn(nomadStore), counterOn(nomadStore), setClient, lockClient];
