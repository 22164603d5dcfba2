import { membersOf, indexesBy } from '../../tools/groups.ts';
import { decode } from '../../history/values.ts';
import { illegal, type Judgement } from '../judgement.ts';
import {
  ADD,
  FOUND,
  MISSED,
  UNSUPPORTED,
  UNSUPPORTED_REASON,
  READ,
  REMOVE,
  type SetOperations,
} from './set-operations.ts';
import { NEVER } from '../../history/table.ts';

/**
 * # Sets that only grow and are read as a whole
 *
 * If a set only grows, then for any two reads, one result must contain the other. The reads therefore form a chain of
 * levels, and each element was added between the last level that does not contain it and the first level that does. If
 * each element is added only once, this determines the position of every operation relative to the others on the same
 * element:
 *
 * ```
 *   level 0: {}   ─ add 2 ─   level 1: {2}   ─ add 1, add 3 ─   level 2: {1, 2, 3}
 *                     └ operations that missed 2 precede it, those that found 2 follow it
 * ```
 *
 * Any order with these relative positions is legal. Each operation is given the earliest position that its invocation
 * and the preceding operations allow, and the history is legal if and only if no operation ends up after its own
 * return. The time is linear in the total number of elements read.
 */
export function judgeReads(operations: SetOperations): Judgement {
  if (operations.kinds[UNSUPPORTED]) return { valid: 'inapplicable', reason: UNSUPPORTED_REASON };
  if (operations.kinds[REMOVE])
    return { valid: 'inapplicable', reason: 'elements are removed, and the whole set is read' };
  const chain = chainOf(operations);
  if ('violation' in chain) return illegal(() => withAdds(operations, chain.violation));
  if ('inapplicable' in chain) return { valid: 'inapplicable', reason: chain.inapplicable };
  const positions = positionsIn(operations, chain);
  if (positions.late >= 0)
    return illegal(() => withAdds(operations, pathTo(positions.late, positions.determinedBy)));
  return { valid: true, order: () => rowsByPosition(positions) };
}

interface Chain {
  /**
   * `reads` lists the reads of the whole set, from the smallest result to the largest. `levelOf` maps each read to its
   * level, which is the rank of its result among the distinct results.
   */
  readonly reads: readonly number[];
  readonly levelOf: ReadonlyMap<number, number>;
  /**
   * For each element, the index of the smallest read result that contains it. The distinct results, sorted by size, are
   * called levels. If no read returned the element, the entry is the number of levels.
   */
  readonly since: Int32Array;
  readonly levels: number;
  /** For each element, the operation that adds it, or −1 if there is none. */
  readonly add: Int32Array;
}

function chainOf(
  operations: SetOperations,
): Chain | { readonly violation: readonly number[] } | { readonly inapplicable: string } {
  const { history, kind, element, count, find } = operations;
  const add = new Int32Array(count).fill(-1);
  for (let row = 0; row < history.length; row++) {
    if (kind[row] !== ADD) continue;
    if (add[element[row]] !== -1)
      return { inapplicable: 'an element is added more than once, and the whole set is read' };
    add[element[row]] = row;
  }
  const resultOf = (row: number): readonly unknown[] =>
    decode(history.output[row], history.values) as readonly unknown[];
  const reads: number[] = [];
  for (let row = 0; row < history.length; row++) if (kind[row] === READ) reads.push(row);
  if (!reads.every((row) => Array.isArray(resultOf(row))))
    return { inapplicable: 'a read did not return a list' };
  reads.sort((a, b) => resultOf(a).length - resultOf(b).length);
  const since = new Int32Array(count).fill(NEVER);
  const seenBy = new Int32Array(count).fill(-1);
  const levelOf = new Map<number, number>();
  let levels = 0;
  let size = -1;
  let lastRead = -1;
  for (const row of reads) {
    const result = resultOf(row);
    if (result.length > size) levels++;
    size = result.length;
    let added = 0;
    for (const value of result) {
      const e = find(value);
      if (e < 0 || add[e] === -1 || seenBy[e] === row) return { violation: [row] };
      seenBy[e] = row;
      if (since[e] !== NEVER) continue;
      since[e] = levels - 1;
      added++;
    }
    const previousSize = lastRead < 0 ? 0 : resultOf(lastRead).length;
    if (result.length - added !== previousSize) return { violation: [lastRead, row] };
    levelOf.set(row, levels - 1);
    lastRead = row;
  }
  for (let e = 0; e < count; e++) if (since[e] === NEVER) since[e] = levels;
  return { reads, levelOf, since, levels, add };
}

interface Positions {
  /**
   * For each operation, `time` is the earliest event index at which it can take effect, and `rank` breaks ties between
   * operations with the same time. `determinedBy` is the operation that it has to wait for, or −1 if its own invocation
   * determines the time.
   */
  readonly time: Int32Array;
  readonly rank: Int32Array;
  readonly determinedBy: Int32Array;
  readonly rows: readonly number[];
  /**
   * An operation that proves a violation, because it could take effect only after it had already returned. The value is
   * −1 if there is none.
   */
  readonly late: number;
}

function positionsIn({ history, kind, rows, from }: SetOperations, chain: Chain): Positions {
  const { call } = history;
  const { reads, levelOf, since, levels, add } = chain;
  const time = new Int32Array(history.length);
  const rank = new Int32Array(history.length);
  const determinedBy = new Int32Array(history.length).fill(-1);
  const placed: number[] = [];
  let late = -1;
  const place = (row: number, at: number, after: number): void => {
    placed.push(row);
    rank[row] = at;
    const earliest = call[row];
    const other = after < 0 ? -1 : time[after];
    time[row] = Math.max(earliest, other);
    if (other > earliest) determinedBy[row] = after;
    if (late < 0 && time[row] > history.return[row]) late = row;
  };
  const later = (a: number, b: number): number => (a < 0 || (b >= 0 && time[b] > time[a]) ? b : a);

  const rowsAbout = (e: number, result: number): number[] => {
    const found: number[] = [];
    for (let i = from[e]; i < from[e + 1]; i++) if (kind[rows[i]] === result) found.push(rows[i]);
    return found;
  };
  const byLevel = indexesBy(since, levels + 1);
  const readsAt = Map.groupBy(reads, (row) => levelOf.get(row) as number);
  /**
   * Of the reads of the whole set that have been placed so far, the one that takes effect last. Every read of a larger
   * set must come after it, and so must the adds that are still to be placed.
   */
  let last = -1;
  for (let level = 0; level <= levels; level++) {
    let added = last;
    for (const e of membersOf(byLevel, level)) {
      const adding = add[e];
      const [finds, misses] = [rowsAbout(e, FOUND), rowsAbout(e, MISSED)];
      // An add with an unknown outcome might not have taken effect if its element was never observed.
      if (adding < 0 || (level === levels && finds.length === 0 && history.return[adding] === NEVER)) {
        for (const row of misses) place(row, 0, -1);
        // An element that was never added cannot be in the set, so any operation that found it is a violation.
        late = finds[0] ?? late;
        continue;
      }
      let missed = last;
      for (const row of misses) {
        place(row, 0, -1);
        missed = later(missed, row);
      }
      place(adding, 2 * level + 1, missed);
      added = later(added, adding);
      for (const row of finds) place(row, 2 * level + 2, adding);
    }
    // Every level (a distinct result) was returned by at least one read, and that read is placed after the adds of the
    // level's elements. If the next level follows that read, it therefore also follows all those adds.
    let read = last;
    for (const row of readsAt.get(level) ?? []) {
      place(row, 2 * level + 2, added);
      read = later(read, row);
    }
    last = read;
  }
  return { time, rank, determinedBy, rows: placed, late };
}

/**
 * Returns the chain of operations that prevents the operation `row` from taking effect earlier. The chain starts with
 * `row`, and each operation in it has to wait for the next.
 */
function pathTo(row: number, determinedBy: Int32Array): number[] {
  const path: number[] = [];
  for (let at = row; at >= 0; at = determinedBy[at]) path.push(at);
  return path;
}

/** Returns the given operations, together with the adds of all the elements that they mention. */
function withAdds(
  { history, kind, element, rows, from, find }: SetOperations,
  given: readonly number[],
): number[] {
  const elements = new Set<number>();
  for (const row of given)
    if (kind[row] === READ)
      for (const value of decode(history.output[row], history.values) as readonly unknown[])
        elements.add(find(value));
    else elements.add(element[row]);
  const all = new Set(given);
  for (const e of elements)
    if (e >= 0) for (const row of rows.subarray(from[e], from[e + 1])) if (kind[row] === ADD) all.add(row);
  return [...all];
}

function rowsByPosition({ time, rank, rows }: Positions): number[] {
  return rows.toSorted((a, b) => time[a] - time[b] || rank[a] - rank[b]);
}
