import type { Key, MicroOperation } from 'knossos-js';
import { clientsOn, NotApplied, type ClientBinding, type Connection } from 'labrys';
import bank, { INITIAL_BALANCE } from 'labrys/workloads/bank';
import counter from 'labrys/workloads/counter';
import listAppend from 'labrys/workloads/list-append';
import register from 'labrys/workloads/register';

/**
 * A key-value store with conditional writes. Transactions use optimistic concurrency control: they read, compute the new
 * values, and write them only if nothing that they have read has changed since.
 */
export interface VersionedStore {
  /** Reads all of the keys from the same snapshot. */
  read(keys: readonly string[], signal: AbortSignal): Promise<readonly Entry[]>;
  /**
   * Writes `values` atomically, provided that none of the entries in `unchanged` has changed since it was read.
   * Otherwise it writes nothing and returns false.
   */
  commit(
    unchanged: readonly Entry[],
    values: ReadonlyMap<string, string>,
    signal: AbortSignal,
  ): Promise<boolean>;
  close(): void;
}

export interface Entry {
  readonly key: string;
  /** The key's value, or undefined if the key does not exist. */
  readonly value: string | undefined;
  /** A version that changes with every write to the key. Stores that compare values instead of versions can omit it. */
  readonly version?: string | number;
}

type Open = (connection: Connection) => VersionedStore;

/**
 * The maximum number of attempts at a transaction, which is retried after a conflict. If every attempt fails, nothing
 * was written.
 */
const MAX_ATTEMPTS = 8;

/** A store that can read or conditionally write only one key at a time. */
interface SingleKeys<Version> {
  /** Returns a key's value and version. Even a key that does not exist has a version. */
  get(
    key: string,
    signal: AbortSignal,
  ): Promise<{ readonly value: string | undefined; readonly version: Version }>;
  /**
   * Writes a key if it still has the given version, and returns false if it does not. Without a version, the write is
   * unconditional.
   */
  put(key: string, value: string, version: Version | undefined, signal: AbortSignal): Promise<boolean>;
  close(): void;
}

/**
 * Adapts a single-key store to {@link VersionedStore}. The result is sufficient for {@link registerOn} and
 * {@link counterOn}, but rejects multi-key operations.
 */
export function singleKeyStore<Version extends string | number>(store: SingleKeys<Version>): VersionedStore {
  const only = <T>([first, ...others]: Iterable<T>): T => {
    if (first === undefined || others.length > 0)
      throw new NotApplied('the store does not support multi-key transactions');
    return first;
  };
  return {
    read: async (keys, signal) => [{ key: only(keys), ...(await store.get(only(keys), signal)) }],
    commit: ([unchanged], values, signal) =>
      store.put(...only(values), unchanged?.version as Version | undefined, signal),
    close: () => store.close(),
  };
}

/**
 * Returns the client for the `register` workload, which stores each register under one key. A compare-and-set reads the
 * key first.
 */
export const registerOn = (open: Open): ClientBinding =>
  clientsOn(open)(register, (store) => {
    const keyOf = (key: Key): string => `register/${key}`;
    return {
      async read({ key, signal }) {
        const [entry] = await store.read([keyOf(key)], signal);
        return entry?.value === undefined ? null : Number(entry.value);
      },
      async write({ key, value, signal }) {
        await store.commit([], new Map([[keyOf(key), `${value}`]]), signal);
      },
      cas: ({ key, value: [from, to], signal }) =>
        updateNumbers(store, [keyOf(key)], signal, ([current]) => (current === from ? [to] : undefined)),
    };
  });

/** Returns the client for the `counter` workload, which stores each counter under one key. */
export const counterOn = (open: Open): ClientBinding =>
  clientsOn(open)(counter, (store) => {
    const keyOf = (key: Key): string => `counter/${key}`;
    return {
      async read({ key, signal }) {
        const [entry] = await store.read([keyOf(key)], signal);
        return Number(entry?.value ?? 0);
      },
      async add({ key, value, signal }) {
        await updateNumbers(store, [keyOf(key)], signal, ([sum = 0]) => [sum + value]);
      },
    };
  });

/**
 * Returns the client for the `bank` workload, which stores each account under one key. The key does not exist until the
 * account's first transfer, and a missing key counts as the initial balance.
 */
export const bankOn = (open: Open): ClientBinding =>
  clientsOn(open)(bank, (store) => {
    const keyOf = (key: Key, account: number): string => `bank/${key}/${account}`;
    return {
      async read({ key, value: accounts, signal }) {
        const all = Array.from({ length: accounts }, (_, account) => keyOf(key, account));
        return (await store.read(all, signal)).map(({ value }) => Number(value ?? INITIAL_BALANCE));
      },
      transfer: ({ key, value: [from, to, amount], signal }) =>
        updateNumbers(
          store,
          [keyOf(key, from), keyOf(key, to)],
          signal,
          ([source = INITIAL_BALANCE, target = INITIAL_BALANCE]) =>
            source < amount ? undefined : [source - amount, target + amount],
        ),
    };
  });

/** Returns the client for the `list-append` workload, which stores each list under one key. */
export const listAppendOn = (open: Open): ClientBinding =>
  clientsOn(open)(listAppend, (store) => {
    const keyOf = (key: Key): string => `list/${key}`;
    return {
      async txn({ value: steps, signal }) {
        const keys = [...new Set(steps.map(([, key]) => keyOf(key)))];
        let results: readonly MicroOperation[] = [];
        await update(store, keys, signal, (stored) => {
          const lists = new Map(
            stored.map(({ key, value }) => [key, JSON.parse(value ?? '[]') as readonly unknown[]]),
          );
          const written = new Map<string, string>();
          results = steps.map((step): MicroOperation => {
            const [f, key, element] = step;
            const list = lists.get(keyOf(key)) ?? [];
            if (f === 'r') return [f, key, list];
            lists.set(keyOf(key), [...list, element]);
            written.set(keyOf(key), JSON.stringify(lists.get(keyOf(key))));
            return step;
          });
          return written.size === 0 ? undefined : written;
        });
        return results;
      },
    };
  });

/** A variant of {@link update} for keys that hold numbers. */
const updateNumbers = (
  store: VersionedStore,
  keys: readonly string[],
  signal: AbortSignal,
  next: (values: readonly (number | undefined)[]) => readonly number[] | undefined,
): Promise<boolean> =>
  update(store, keys, signal, (entries) => {
    const values = next(entries.map(({ value }) => (value === undefined ? undefined : Number(value))));
    return values && new Map(keys.map((key, i) => [key, `${values[i]}`]));
  });

/**
 * Reads the keys, computes their new values, and writes them if none of the keys has changed in the meantime. It
 * retries after a conflict. If `next` returns undefined, nothing is written and the result is false.
 */
async function update(
  store: VersionedStore,
  keys: readonly string[],
  signal: AbortSignal,
  next: (entries: readonly Entry[]) => ReadonlyMap<string, string> | undefined,
): Promise<boolean> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const entries = await beforeWrite(store.read(keys, signal), signal);
    const values = next(entries);
    if (values === undefined) return false;
    if (await store.commit(entries, values, signal)) return true;
  }
  throw new NotApplied(`the transaction conflicted with others ${MAX_ATTEMPTS} times`);
}

/**
 * Waits for the read with which an update begins. If the read fails, nothing has been written, so the outcome of the
 * update is certain. A deadline or a bug in the client is reported as it is.
 */
export const beforeWrite = <T>(read: Promise<T>, signal: AbortSignal): Promise<T> =>
  read.catch((cause: unknown) => {
    if (signal.aborted || cause instanceof NotApplied || cause instanceof TypeError) throw cause;
    throw new NotApplied((cause as Error).message, { cause, unexpected: true });
  });
