import type { Key } from 'knossos-js';
import { clientsOn, NotApplied } from 'labrys';
import counter from 'labrys/workloads/counter';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { bankOn, listAppendOn, registerOn } from '../../shared/clients/versioned-store.ts';
import { TransactionError } from './connection.ts';
import { increment, named, ovsdbStore, OvsdbStore } from './store.ts';

const on = clientsOn((connection) => new OvsdbStore(connection));

/** Stores each element as a row that carries the name of its set. */
const setClient = on(set, (store) => ({
  async add({ key, value, signal }) {
    await store.transact(
      [{ op: 'insert', table: 'elements', row: { name: `${key}`, element: value } }],
      signal,
    );
  },
  async read({ key, signal }) {
    const [rows = []] = await store.select('elements', [`${key}`], signal);
    return rows.map(({ element }) => element as number);
  },
}));

/** Stores each counter as a row, which the database itself increments with a `mutate` operation. */
const counterClient = on(counter, (store) => {
  const rowOf = (key: Key): string => `counter/${key}`;
  return {
    async read({ key, signal }) {
      const [[row] = []] = await store.select('counters', [rowOf(key)], signal);
      return (row?.['value'] ?? 0) as number;
    },
    async add({ key, value, signal }) {
      const add = async (): Promise<boolean> =>
        (await store.transact([increment(rowOf(key), value)], signal))[0]?.count === 1;
      if (await add()) return;
      // The row does not exist yet. If another client creates it first, the unique index rejects our insert.
      await store
        .transact([{ op: 'insert', table: 'counters', row: { name: rowOf(key), value: 0 } }], signal)
        .catch((cause: Error) => {
          if (!(cause instanceof TransactionError)) throw new NotApplied(cause.message, { cause });
        });
      if (!(await add())) throw new NotApplied(`there is no counter ${key}`);
    },
  };
});

/** Generates ids by incrementing a counter and reading it in the same transaction. */
const uniqueIdsClient = on(uniqueIds, (store) => ({
  async generate({ signal }) {
    const next = [increment('ids', 1), { op: 'select', table: 'counters', where: named('ids') }];
    const [, selected] = await store.transact(next, signal);
    return selected?.rows?.[0]?.['value'] as number;
  },
}));

export const clients = [
  registerOn(ovsdbStore),
  setClient,
  listAppendOn(ovsdbStore),
  counterClient,
  bankOn(ovsdbStore),
  uniqueIdsClient,
];
