import { copyJson } from './copy-json.ts';
import type { Disk, DurableList } from './kit.ts';

/** Storage for a journal's records: memory in the simulation, a file in a real process. */
export interface JournalStorage {
  /**
   * The records that survived the last crash, oldest first. Each is either a serialized string or the value that was
   * passed to `write`.
   */
  readonly records: readonly (string | JournalRecord)[];
  /**
   * The disk contents before `records` are replayed on top of them. The simulation keeps these contents across
   * restarts, so that each record needs to be replayed only once.
   */
  readonly contents?: Contents | undefined;
  /** Stores a record. Records are never modified, so in-memory storage can keep them without copying. */
  write(record: JournalRecord): void;
  /**
   * Makes all written records durable. If the journal has grown large, this method may compact it: it calls
   * `snapshot()`, which serializes the entire disk as one record, and stores that record in place of all the others.
   */
  sync(snapshot: () => string): Promise<void>;
}

export type JournalRecord =
  | readonly ['set', string, unknown]
  | readonly ['push', string, readonly unknown[]]
  | readonly ['truncate', string, number]
  | readonly ['snapshot', Readonly<Record<string, unknown>>, Readonly<Record<string, readonly unknown[]>>];

/**
 * Opens a {@link Disk} that is stored as a single journal of changes. All values and lists share this journal, so the
 * changes that survive a crash are always a prefix of those that were made.
 */
export function openJournal(storage: JournalStorage): Disk {
  const earlier = replay(storage.records, storage.contents);
  // Keep new changes separate from the contents that the disk had when it was opened, because a crash may lose the new
  // changes.
  const changed = replay([]);
  const items = (name: string): unknown[] => listIn(changed, name, earlier.lists.get(name));
  const write = (record: JournalRecord): void => {
    storage.write(record);
    apply(record, changed);
  };
  const snapshot = (): string =>
    JSON.stringify([
      'snapshot',
      Object.fromEntries([...earlier.values, ...changed.values]),
      Object.fromEntries([...earlier.lists, ...changed.lists]),
    ] satisfies JournalRecord);

  return {
    // Only the node knows the type of the value that it stored.
    get: <T>(name: string) =>
      (changed.values.has(name) ? changed : earlier).values.get(name) as T | undefined,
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

/** The values and lists that a disk holds, indexed by name. */
export interface Contents {
  readonly values: Map<string, unknown>;
  readonly lists: Map<string, unknown[]>;
}

/** Applies the records to `contents`, and returns `contents`. */
export function replay(
  records: JournalStorage['records'],
  contents: Contents = { values: new Map(), lists: new Map() },
): Contents {
  for (const record of records)
    apply(typeof record === 'string' ? (frozen(JSON.parse(record)) as JournalRecord) : record, contents);
  return contents;
}

function apply(change: JournalRecord, contents: Contents): void {
  if (change[0] === 'set') contents.values.set(change[1], change[2]);
  else if (change[0] === 'push') for (const item of change[2]) listIn(contents, change[1]).push(item);
  else if (change[0] === 'truncate') listIn(contents, change[1]).length = change[2];
  else {
    for (const [name, value] of Object.entries(change[1])) contents.values.set(name, value);
    for (const [name, list] of Object.entries(change[2])) contents.lists.set(name, [...list]);
  }
}

function listIn({ lists }: Contents, name: string, initial: readonly unknown[] = []): unknown[] {
  return lists.get(name) ?? (lists.set(name, [...initial]).get(name) as unknown[]);
}

/** Returns a deeply frozen copy of a value, so that the node can no longer change it. */
const frozen = (value: unknown): unknown => copyJson(value, Object.freeze) ?? null;
