import type { Connection } from 'labrys';
import type { VersionedStore } from '../versioned-store.ts';
import { OvsdbConnection, TransactionError, type Operation, type Result } from './connection.ts';

/** The name of the database. */
export const DATABASE = 'Labrys';

const TEXT = { type: 'string' };
const INTEGER = { type: 'integer' };
/** A table for each kind of data, and one row that is changed beside reads. */
export const SCHEMA = {
  name: DATABASE,
  version: '1.0.0',
  tables: {
    entries: { isRoot: true, columns: { name: TEXT, value: TEXT }, indexes: [['name']] },
    counters: { isRoot: true, columns: { name: TEXT, value: INTEGER }, indexes: [['name']] },
    elements: { isRoot: true, columns: { name: TEXT, element: INTEGER } },
  },
};

/** The counter that every read changes, see {@link OvsdbStore.read}. */
export const TICKS = 'ticks';

/** The database as the clients of one process see it, through the server on their node. */
export class OvsdbStore {
  readonly #connection: OvsdbConnection;
  readonly #local: boolean;

  constructor({ node, settings }: Connection) {
    this.#connection = new OvsdbConnection(node.address('db'));
    this.#local = settings.options['reads'] === 'local';
  }

  transact(operations: readonly Operation[], signal: AbortSignal): Promise<readonly Result[]> {
    return this.#connection.transact(DATABASE, operations, signal);
  }

  /**
   * Select rows by name, at one moment. A server answers transactions that change nothing from its own data. So unless the
   * option `reads` allows that, a counter is changed in the same transaction, which gives it a place in the log.
   */
  async select(
    table: keyof typeof SCHEMA.tables,
    names: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly (readonly Readonly<Record<string, unknown>>[])[]> {
    const selects = names.map((name) => ({ op: 'select', table, where: named(name) }));
    const operations = this.#local ? selects : [...selects, increment(TICKS, 1)];
    const results = await this.transact(operations, signal);
    return names.map((_, i) => results[i]?.rows ?? []);
  }

  close(): void {
    this.#connection.close();
  }
}

export const named = (name: string): unknown => [['name', '==', name]];

export const increment = (name: string, by: number): Operation => ({
  op: 'mutate',
  table: 'counters',
  where: named(name),
  mutations: [['value', '+=', by]],
});

/** Transactions compare the values that they have read, as OVSDB's own client library does to verify them. */
export function ovsdbStore(connection: Connection): VersionedStore {
  const store = new OvsdbStore(connection);
  return {
    async read(keys, signal) {
      const found = await store.select('entries', keys, signal);
      return keys.map((key, i) => ({ key, value: found[i]?.[0]?.['value'] as string | undefined }));
    },
    async commit(unchanged, values, signal) {
      const waits = unchanged.map(({ key, value }) => ({
        op: 'wait',
        table: 'entries',
        where: named(key),
        columns: ['value'],
        until: '==',
        rows: value === undefined ? [] : [{ value }],
        timeout: 0,
      }));
      const writes = [...values].flatMap(([name, value]) => [
        { op: 'delete', table: 'entries', where: named(name) },
        { op: 'insert', table: 'entries', row: { name, value } },
      ]);
      try {
        await store.transact([...waits, ...writes], signal);
        return true;
      } catch (error) {
        if (error instanceof TransactionError && error.code === 'timed out') return false;
        throw error;
      }
    },
    close: () => store.close(),
  };
}
