import type { DatabaseLogin, FaultContext } from '../../../harness/fault.ts';

/**
 * A second user of an application's database, like a migration, a backup or a batch job. It competes for the tables
 * that the application is writing, but never changes their contents.
 */
export interface Rival {
  /** Blocks writes to some of the tables. Resolves with a description of what is locked. */
  lock(): Promise<string>;
  /** Releases the locks, if there are any. */
  unlock(): Promise<void>;
  /** Returns whether a write from another session has to wait for what {@link lock} has locked. */
  blocksWrites(): Promise<boolean>;
  /** Runs one short transaction that conflicts with those of the application. `round` counts the calls, from 0. */
  compete(round: number): Promise<Conflicts>;
  /** Closes the sessions, which ends their transactions. It never rejects. */
  close(): Promise<void>;
}

export interface Conflicts {
  /** The number of the application's transactions that the server was seen to refuse. */
  readonly refused: number;
  /** The number of rows or documents that were written without being changed. */
  readonly rewritten: number;
}

export const NO_CONFLICTS: Conflicts = { refused: 0, rewritten: 0 };

export type RivalContext = Pick<FaultContext, 'random' | 'time'>;

/** Logs in and finds the tables in use. Rejects if that fails, or if the server does not accept writes. */
export type OpenRival = (login: DatabaseLogin, context: RivalContext) => Promise<Rival>;

/** The time limit for connecting and for each statement, in milliseconds. */
export const REQUEST_MS = 4000;
/** How long a probe's write may wait before it counts as blocked, in milliseconds. */
export const PROBE_MS = 300;
/** How long a rival keeps its first locks, so that the application's transactions run into them, in milliseconds. */
export const GATHER_MS = 250;
/** The maximum number of tables that a rival competes for. */
const MAX_TABLES = 12;

/**
 * Returns the tables that the application is writing. `count` returns the number of writes so far, or the time of the
 * latest write, for each table. Such statistics lag behind, so if none of them changes within `ms` milliseconds, the
 * highest ones are used.
 */
export async function busyTables(
  count: () => Promise<ReadonlyMap<string, number>>,
  ms: number,
  { time, random }: RivalContext,
): Promise<readonly string[]> {
  const before = await count();
  await time.sleep(ms);
  const after = [...(await count())];
  const busy = after.filter(([table, writes]) => writes !== before.get(table));
  const tables = busy.length > 0 ? random.shuffle(busy) : after.toSorted(([, a], [, b]) => b - a);
  if (tables.length === 0) throw new Error('it has no tables');
  return tables.slice(0, MAX_TABLES).map(([table]) => table);
}

/** Returns a random half of the tables, rounded up. */
export const halfOf = <T>(tables: readonly T[], { random }: RivalContext): readonly T[] =>
  random.shuffle(tables).slice(0, Math.ceil(tables.length / 2));
