import { READ } from '../../linearizable/register/steps.ts';
import type { Versions } from './versions.ts';
import { NEVER } from '../../history/table.ts';
import { firstWhere } from '../../tools/binary-search.ts';

/**
 * A lower bound on how stale each read was, which holds for every order of the writes. This also records the order in
 * which the versions (the written values) were confirmed to be in the register. A version is confirmed, or certainly
 * present, once its write or a read of it returns.
 */
export interface Ages {
  /**
   * For each read, the number of newer versions that were definitely present when it began. This is the minimum over
   * all orders of the writes.
   */
  readonly behind: Int32Array;
  /**
   * For each read, how long a newer version had already been in the register when the read began, in ns. It is NaN if
   * the history has no timestamps.
   */
  readonly nanoseconds: Float64Array;
  /**
   * The versions in the order in which they became certainly present. Each key's versions occupy the range from its
   * `begin` to its `end`.
   */
  readonly order: Int32Array;
  readonly end: Int32Array;
  /**
   * For each key, how many versions its stalest read was behind, assuming that the writes took effect in `order`. That
   * order respects real time.
   */
  readonly behindInOrder: Int32Array;
  /**
   * What happens at each position in the history. If a version becomes certainly present at that position, because its
   * write or a read of it returns, the entry is the version's number. If read `i` is invoked there, the entry is
   * {@link readEvent}(i). Otherwise, it is −1.
   */
  readonly events: Int32Array;
  /** For each version, the index of its key plus 1. */
  readonly keyOf: Int32Array;
  /** The time of each event, in ns. It never decreases, even if the recorded clock went backward. */
  readonly time: Float64Array;
}

/** The maximum number of versions to scan for one read. Larger ranges are counted with a Fenwick tree. */
const MAX_SCANNED = 64;

/**
 * Measures how many versions each read was behind. A version is *certainly present* once its write, or a read of it,
 * has returned. It is *certainly newer* than another version if its write began after that version was certainly
 * present:
 *
 * ```
 * write 1     |────|
 * read → 1           |────|                                        1 is present
 * write 2                    |───────────────────────────|         so 2 is newer
 * read → 2                         |────|                          2 is present from the end of this read
 * read → 1                                   |────|                one version behind
 * ```
 *
 * The count is exact for each read on its own, because some order of the writes respects real time and makes that read
 * miss no other versions. Taken together, the reads may be further behind, since they must all agree on one order (see
 * bounds.ts).
 *
 * It makes one pass over the events, scanning small ranges of newer versions as it goes. Large ranges are counted in a
 * second pass with a Fenwick tree, in O(n log n) time.
 */
export function agesOf(versions: Versions): Ages {
  const { steps, positions, begin, count, exact, call, first, presentSince, versionRead } = versions;
  const { length, history } = steps;
  const { events, keyOf, time } = eventsAndTimes(versions);
  const behind = new Int32Array(length);
  const nanoseconds = new Float64Array(length);
  const order = new Int32Array(count);
  const end = begin.slice(0, exact.length);
  const behindInOrder = new Int32Array(exact.length);
  /** The index of each version in `order`, once it is present. */
  const index = new Int32Array(count).fill(NEVER);
  /**
   * For each key, when its most recent write was called, counting only writes that are known to have taken effect. A
   * read can be stale only if the value it returned was already in the register before that write was called.
   */
  const lastCall = new Int32Array(exact.length).fill(-1);
  for (let key = 0; key < exact.length; key++) {
    index[begin[key]] = begin[key];
    order[end[key]++] = begin[key];
  }
  let earliest: Int32Array | undefined;
  const toCount: number[] = [];
  for (let p = 0, latest = -Infinity; p <= positions.last; p++) {
    if (time[p] < latest) time[p] = latest;
    else latest = time[p];
    const event = events[p];
    if (event >= 0) {
      const key = keyOf[event];
      index[event] = end[key];
      order[end[key]++] = event;
      if (call[event] > lastCall[key]) lastCall[key] = call[event];
    }
    if (event >= -1) continue;
    const i = readEvent(event);
    const key = history.key[i] + 1;
    const version = versionRead[i];
    if (version >= 0) {
      const missed = end[key] - 1 - index[version];
      if (missed > behindInOrder[key]) behindInOrder[key] = missed;
    }
    const presentAt = presentSince[i];
    if (presentAt >= lastCall[key]) continue;
    earliest ??= earliestFrom(versions);
    // Start the search at the version that was read, whose write was usually called shortly before `presentAt`.
    const low = Math.max(begin[key], version);
    const from = firstCalledAfter(presentAt, call, low, begin[key + 1]);
    const to = firstCalledAfter(p, call, from, begin[key + 1]);
    nanoseconds[i] = time[p] - time[earliest[from]];
    if (to - from > MAX_SCANNED) toCount.push(i);
    else for (let newer = from; newer < to; newer++) if (first[newer] < p) behind[i]++;
  }
  const ages = { behind, nanoseconds, order, end, behindInOrder, events, keyOf, time };
  if (toCount.length > 0) countBehind(versions, ages, toCount);
  return ages;
}

/** Fills in `behind` for the reads that may have missed many versions. `reads` must be in order of invocation. */
function countBehind(
  { steps: { history }, positions, begin, count, call, presentSince }: Versions,
  { behind, events }: Ages,
  reads: readonly number[],
): void {
  const tree = new FenwickTree(count);
  let p = 0;
  for (const i of reads) {
    for (; p < positions.call[i]; p++) if (events[p] >= 0) tree.add(events[p]);
    const key = history.key[i] + 1;
    const from = firstCalledAfter(presentSince[i], call, begin[key], begin[key + 1]);
    behind[i] = tree.between(from, begin[key + 1]);
  }
}

function eventsAndTimes({
  steps,
  positions,
  begin,
  count,
  first,
  exact,
}: Versions): Pick<Ages, 'events' | 'keyOf' | 'time'> {
  const { length, kind, history } = steps;
  const keyOf = new Int32Array(count);
  for (let key = 0; key < exact.length; key++) keyOf.fill(key, begin[key], begin[key + 1]);
  const events = new Int32Array(positions.last + 1).fill(-1);
  const time = new Float64Array(positions.last + 1);
  for (let v = 0; v < count; v++) {
    const p = first[v];
    if (p >= 0 && p !== NEVER) events[p] = v;
  }
  for (let i = 0; i < length; i++) {
    const called = positions.call[i];
    const returned = positions.return[i];
    if (kind[i] === READ) events[called] = readEvent(i);
    time[called] = history.callTime[i];
    if (returned !== NEVER) time[returned] = history.returnTime[i];
  }
  return { events, keyOf, time };
}

/**
 * Encodes the call of a read as an entry of {@link Ages.events}. The function is its own inverse, so it also decodes
 * such an entry.
 */
export function readEvent(read: number): number {
  return -2 - read;
}

/**
 * Returns, for each version, the first position at which it or a later version was definitely in the register. The
 * versions of a key are ordered by the invocation of their writes.
 */
function earliestFrom({ begin, first, exact, count }: Versions): Int32Array {
  const earliest = new Int32Array(count + 1).fill(NEVER);
  for (let key = 0; key < exact.length; key++)
    for (let v = begin[key + 1] - 1, soonest = NEVER; v >= begin[key]; v--)
      earliest[v] = soonest = Math.min(soonest, first[v]);
  return earliest;
}

/**
 * Returns the first version in `low … high − 1` whose write was called after `position`, or `high` if there is none.
 */
export function firstCalledAfter(position: number, call: Int32Array, low: number, high: number): number {
  return firstWhere(low, high, (v) => call[v] > position);
}

/** A Fenwick tree, which counts how many of the added indexes lie within a range, in O(log n) time. */
class FenwickTree {
  readonly #sums: Int32Array;

  constructor(size: number) {
    this.#sums = new Int32Array(size + 1);
  }

  add(index: number): void {
    for (let i = index + 1; i < this.#sums.length; i += i & -i) this.#sums[i]++;
  }

  between(from: number, to: number): number {
    return this.#before(to) - this.#before(from);
  }

  #before(index: number): number {
    let sum = 0;
    for (let i = index; i > 0; i -= i & -i) sum += this.#sums[i];
    return sum;
  }
}
