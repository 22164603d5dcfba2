import type { History } from '../../history.ts';
import { groupBy } from '../../tools/groups.ts';
import { replicaOf } from './replicas.ts';

/** The operations on one register, or on one element of a set, with respect to one of its values. */
export interface Accesses {
  /** Updates that gave it this value, or may have. */
  readonly writes: readonly number[];
  /** Successful reads that returned this value. */
  readonly reads: readonly number[];
  /** Acknowledged updates that gave it another value, in order of call. */
  readonly others: readonly number[];
  /** Whether it has this value before any update. */
  readonly isInitial: boolean;
}

/** Why a value cannot be the last one. */
export interface Overwriting {
  /** The update that replaced the value. */
  readonly by: number;
  /** The last write of the value, and the read through which `by` knew it, if these exist. */
  readonly seen: readonly number[];
}

/**
 * Whether every write of a value was replaced by an update that had seen it. An update has seen
 *
 * - the initial value,
 * - the writes that its node had acknowledged before it began,
 * - what its session had read from its node before, if only one write has that value.
 *
 * Time alone orders nothing: a later update at another node may be concurrent, and lose. Neither does a session that changes its node,
 * which is a matter of the session guarantees. O(n log n).
 */
export function findOverwriting(history: History, accesses: Accesses): Overwriting | undefined {
  const { writes, reads, others, isInitial } = accesses;
  const [first] = others;
  if (first === undefined) return undefined;
  const othersAt = groupBy(others, (row) => replicaOf(history, row));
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
  const othersAt = groupBy(others, placeOf);
  for (const read of reads) {
    const by = firstAfter(history, read, othersAt.get(placeOf(read)));
    if (by !== undefined) return { by, seen: [write, read] };
  }
  return undefined;
}

/** The first of these rows, which are in order of call, that was invoked after `row` had returned. */
function firstAfter(history: History, row: number, rows: readonly number[] = []): number | undefined {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (history.call[rows[middle]] > history.return[row]) high = middle;
    else low = middle + 1;
  }
  return rows.at(low);
}
