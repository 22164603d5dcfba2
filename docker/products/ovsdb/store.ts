import type { Connection } from 'labrys';
import type { VersionedStore } from '../../shared/clients/versioned-store.ts';
import { OvsdbConnection, TransactionError, type Operation, type Result } from './connection.ts';

/** The name of the database. */
export const DATABASE = 'Labrys';

const TEXT = { type: 'string' };
const INTEGER = { type: 'integer' };
/**
 * The database schema, with one table for each kind of data. The table `counters` also holds one special row. A read
 * increments that row to force its transaction through the Raft log.
 */
export const SCHEMA = {
  name: DATABASE,
  version: '1.0.0',
  tables: {
    entries: { isRoot: true, columns: { name: TEXT, value: TEXT }, indexes: [['name']] },
    counters: { isRoot: true, columns: { name: TEXT, value: INTEGER }, indexes: [['name']] },
    elements: { isRoot: true, columns: { name: TEXT, element: INTEGER } },
  },
};

/** The name of the counter that every read increments. See {@link OvsdbStore.select}. */
export const TICKS = 'ticks';

/** Connects one client process to the database, through the server on the client's own node. */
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
   * Selects rows by name, all from the same snapshot. A server answers read-only transactions from its own data, which
   * may be stale. Unless the `reads` option allows that, the transaction also increments a counter, which forces it
   * through the Raft log.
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

/**
 * Adapts OVSDB to {@link VersionedStore}. A commit verifies that the values it read are unchanged, just as OVSDB's own
 * client library does.
 */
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
