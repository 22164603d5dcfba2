import { READ } from '../../linearizable/register/steps.ts';
import type { Versions } from './versions.ts';
import { NEVER } from '../../history/table.ts';
import { firstWhere } from '../../tools/binary-search.ts';

/** How stale each read was, for any order of the writes, and the order in which versions became present. */
export interface Ages {
  /**
   * For each read, the number of newer versions that were certainly present when it was called. A minimum
   * over all orders.
   */
  readonly behind: Int32Array;
  /** For each read, how long the first of those had been present, in ns. NaN if the history has no times. */
  readonly nanoseconds: Float64Array;
  /**
   * Versions in the order in which they became certainly present: for each key, from its `begin` to its
   * `end`.
   */
  readonly order: Int32Array;
  readonly end: Int32Array;
  /**
   * For each key, the largest number of versions that a read was behind in that order, which respects real
   * time.
   */
  readonly behindInOrder: Int32Array;
  /**
   * The event at each position: a version that becomes certainly present, or {@link readEvent}(i) if read `i`
   * is called, or −1.
   */
  readonly events: Int32Array;
  /** For each version, its key + 1. */
  readonly keyOf: Int32Array;
  /** The time of each position, in ns. Never decreases, even if the clock did. */
  readonly time: Float64Array;
}

/** Maximum number of versions to scan per read. Larger ranges are counted with a tree. */
const MAX_SCANNED = 64;

/**
 * A version is *certainly present* once its write or a read of it has returned. It is *certainly newer* than
 * another if its write began after the other one was certainly present:
 *
 * ```
 * write 1     |────|
 * read → 1           |────|                                        1 is present
 * write 2                    |───────────────────────────|         so 2 is newer
 * read → 2                         |────|                          2 is present from the end of this read
 * read → 1                                   |────|                one version behind
 * ```
 *
 * The count is exact for each read by itself: some order of the writes respects real time and makes the read
 * miss no others. All reads together may need more, since they must agree on one order; see orders.ts.
 *
 * One pass over the events. Small ranges of newer versions are scanned. Large ones are counted in a second
 * pass with a Fenwick tree, in n log n.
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
   * For each key, the latest call among the present versions. Only a read of an older version can be behind.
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
    // The write of the version read was called before that, usually not long before.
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

/** Fills in `behind` for reads that may have missed many versions. `reads` must be in order of call. */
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

/** Encodes the call of a read for {@link Ages.events}, and decodes it. */
export function readEvent(read: number): number {
  return -2 - read;
}

/**
 * For each version, the first position at which it, or a version of the same key called later, is certainly
 * present.
 */
function earliestFrom({ begin, first, exact, count }: Versions): Int32Array {
  const earliest = new Int32Array(count + 1).fill(NEVER);
  for (let key = 0; key < exact.length; key++)
    for (let v = begin[key + 1] - 1, soonest = NEVER; v >= begin[key]; v--)
      earliest[v] = soonest = Math.min(soonest, first[v]);
  return earliest;
}

/** The first version in `low … high − 1` whose write was called after a position, or `high`. */
export function firstCalledAfter(position: number, call: Int32Array, low: number, high: number): number {
  return firstWhere(low, high, (v) => call[v] > position);
}

/** Counts the added indexes within a range, in log n. */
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
