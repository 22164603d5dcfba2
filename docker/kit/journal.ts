import { copyJson } from './copy-json.ts';
import type { Disk, DurableList } from './kit.ts';

/** Storage for a journal's records: memory in the simulation, a file in a real process. */
export interface JournalStorage {
  /** The records that survived the last crash, oldest first, each as its text or as it was passed to `write`. */
  readonly records: readonly (string | JournalRecord)[];
  /** Store a record. It never changes, so that memory can keep it as it is. */
  write(record: JournalRecord): void;
  /**
   * Make all written records durable. Storage that has grown large may replace them by one record,
   * `snapshot()`.
   */
  sync(snapshot: () => string): Promise<void>;
}

export type JournalRecord =
  | readonly ['set', string, unknown]
  | readonly ['push', string, readonly unknown[]]
  | readonly ['truncate', string, number]
  | readonly ['snapshot', Readonly<Record<string, unknown>>, Readonly<Record<string, readonly unknown[]>>];

/**
 * A {@link Disk} that is stored as one journal of changes. The journal keeps the order across names, so a
 * crash always leaves a prefix of the changes.
 */
export function openJournal(storage: JournalStorage): Disk {
  const values = new Map<string, unknown>();
  const lists = new Map<string, unknown[]>();

  const items = (name: string): unknown[] => {
    let list = lists.get(name);
    if (!list) lists.set(name, (list = []));
    return list;
  };
  const apply = (change: JournalRecord): void => {
    if (change[0] === 'set') values.set(change[1], change[2]);
    else if (change[0] === 'push') for (const item of change[2]) items(change[1]).push(item);
    else if (change[0] === 'truncate') items(change[1]).length = change[2];
    else {
      for (const [name, value] of Object.entries(change[1])) values.set(name, value);
      for (const [name, list] of Object.entries(change[2])) lists.set(name, [...list]);
    }
  };
  const write = (record: JournalRecord): void => {
    storage.write(record);
    apply(record);
  };
  const snapshot = (): string =>
    JSON.stringify([
      'snapshot',
      Object.fromEntries(values),
      Object.fromEntries(lists),
    ] satisfies JournalRecord);

  for (const record of storage.records)
    apply(typeof record === 'string' ? (frozen(JSON.parse(record)) as JournalRecord) : record);
  return {
    // Only the node knows the type of the value that it stored.
    get: <T>(name: string) => values.get(name) as T | undefined,
    set: (name, value) => write(['set', name, frozen(value)]),
    list: <T>(name: string): DurableList<T> => ({
      items: items(name) as T[],
      push: (...newItems) => {
        if (newItems.length > 0) write(['push', name, newItems.map(frozen)]);
      },
      truncate: (length) => {
        if (length < items(name).length) write(['truncate', name, length]);
      },
    }),
    sync: () => storage.sync(snapshot),
  };
}

/** A copy that the node cannot change any more. */
const frozen = (value: unknown): unknown => copyJson(value, Object.freeze) ?? null;
