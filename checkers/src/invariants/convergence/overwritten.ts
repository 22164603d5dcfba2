import type { History } from '../../history.ts';
import { replicaOf } from './replicas.ts';

/** The operations on one register, or on one element of a set, classified by how they relate to a particular value. */
export interface Accesses {
  /** The updates that wrote the value, or may have written it. */
  readonly writes: readonly number[];
  /** The successful reads that returned the value. */
  readonly reads: readonly number[];
  /** The acknowledged updates that wrote a different value, in order of invocation. */
  readonly others: readonly number[];
  /** Whether this is the initial value, which the object holds before any update. */
  readonly isInitial: boolean;
}

/** The evidence that a value was overwritten, and therefore cannot be the final value. */
export interface Overwriting {
  /** The update that replaced the value. */
  readonly by: number;
  /**
   * The operations that show that the overwriting update had seen the old value. They are the last write of the old
   * value, and a read that returned the old value to the overwriting client. Either may be absent.
   */
  readonly seen: readonly number[];
}

/**
 * Looks for evidence that every write of a value was replaced by an update that had seen that write. An update is known
 * to have seen:
 *
 * - the initial value;
 * - the writes that its node had acknowledged before the update began;
 * - a value that its session had already read from its node, if only one write has that value.
 *
 * Time alone does not order updates, because a later update on another node may be concurrent and lose. A session that
 * moves between nodes does not order them either, since that is a matter for the session guarantees. It takes O(n log
 * n) time.
 */
export function findOverwriting(history: History, accesses: Accesses): Overwriting | undefined {
  const { writes, reads, others, isInitial } = accesses;
  const [first] = others;
  if (first === undefined) return undefined;
  const othersAt = Map.groupBy(others, (row) => replicaOf(history, row));
  let found: Overwriting | undefined = { by: first, seen: [] };
  for (const write of writes) {
    const by = firstAfter(history, write, othersAt.get(replicaOf(history, write)));
    if (by !== undefined) found = { by, seen: [write] };
    else return writes.length === 1 && !isInitial ? afterRead(history, write, reads, others) : undefined;
  }
  return writes.length > 0 || isInitial ? found : undefined;
}

function afterRead(
  history: History,
  write: number,
  reads: readonly number[],
  others: readonly number[],
): Overwriting | undefined {
  const placeOf = (row: number): string => `${history.session[row]} ${history.node[row]}`;
  const othersAt = Map.groupBy(others, placeOf);
  for (const read of reads) {
    const by = firstAfter(history, read, othersAt.get(placeOf(read)));
    if (by !== undefined) return { by, seen: [write, read] };
  }
  return undefined;
}

/** Returns the first of `rows` that was invoked after `row` returned. `rows` must be in order of invocation. */
function firstAfter(history: History, row: number, rows: readonly number[] = []): number | undefined {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (history.call[rows[middle]] > history.return[row]) high = middle;
    else low = middle + 1;
  }
  return rows.at(low);
}
