import { numberValues, type Numbering } from '../../linearizable/register/clusters.ts';
import { densePositions, rowsAt, type Positions } from '../../linearizable/register/positions.ts';
import { READ, CAS_REFUSED, SKIP, type HistorySteps } from '../../linearizable/register/steps.ts';

/** The result of checking each read independently of the others. */
export interface JudgedReads {
  readonly steps: HistorySteps;
  readonly values: Numbering;
  readonly positions: Positions;
  /** For each event position, the operation that is called or returns there, or −1 if there is none. */
  readonly events: Int32Array;
  /**
   * For each read, when the most recent completed write began. Only writes that returned before the read was called
   * count. The entry is {@link NO_WRITE} if there is none.
   */
  readonly latestCallBefore: Int32Array;
  /** The reads that returned an impossible value. */
  readonly wrong: readonly number[];
  /**
   * The number of invalid reads that returned an overwritten value. The other invalid reads returned a value that had
   * not been written.
   */
  readonly outdated: number;
  readonly reads: number;
  readonly judged: number;
  /** The number of reads that overlap a write, and the number of writes that overlap another write. */
  readonly readsOverlapping: number;
  readonly writesOverlapping: number;
  /** Whether any of a key's writes overlapped each other, indexed by key + 1. */
  readonly overlapping: Uint8Array;
}

const NO_WRITE = -2;
/** The event index at which the initial value counts as written. It precedes all real writes. */
const BEFORE_ALL = -1;

/**
 * Checks every read against the writes before and during it, in one pass over the events.
 *
 * A read may return the value of any write that began before the read ended and was not *overwritten* before the read
 * began. A write is overwritten once another write has both begun and ended after it:
 *
 * ```
 * write 1  |────|
 * write 2          |────|          1 is overwritten here, at the end of write 2
 * read                     |────|
 * ```
 *
 * It is therefore enough to compare two numbers. One is the latest call among the writes that returned before the read.
 * The other is the latest return among the writes of the read's value that have been called so far. If a value was
 * written several times, one suitable write is enough.
 */
export function judgeReads(steps: HistorySteps, checkOverlapping: boolean): JudgedReads {
  const { length, kind, value, history } = steps;
  const { key } = history;
  const values = numberValues(steps);
  const positions = densePositions(history);
  const events = rowsAt(positions, length, (row) => kind[row] !== SKIP && kind[row] !== CAS_REFUSED);

  const keys = history.keys.length + 1;
  const latestCall = new Int32Array(keys).fill(NO_WRITE);
  const open = new Int32Array(keys);
  const called = new Int32Array(keys);
  const overlapping = new Uint8Array(keys);
  const latestReturn = new Int32Array(values.count).fill(NO_WRITE);
  latestReturn.fill(BEFORE_ALL, 0, keys);
  const latestCallBefore = new Int32Array(length);
  /**
   * For each read, the number of writes that were called before it, or −1 if one of those writes was still in progress
   * when the read began.
   */
  const calledBefore = new Int32Array(length);
  const wrong: number[] = [];
  let outdated = 0;
  let reads = 0;
  let judged = 0;
  let readsOverlapping = 0;
  let writesOverlapping = 0;
  for (let p = 0; p <= positions.last; p++) {
    const i = events[p];
    if (i < 0) continue;
    const keyIndex = key[i] + 1;
    const isCall = positions.call[i] === p;
    if (kind[i] === READ && isCall) {
      latestCallBefore[i] = latestCall[keyIndex];
      calledBefore[i] = open[keyIndex] > 0 ? -1 : called[keyIndex];
    } else if (kind[i] === READ) {
      reads++;
      const overlaps = calledBefore[i] !== called[keyIndex];
      if (overlaps) readsOverlapping++;
      if (overlaps && !checkOverlapping) continue;
      judged++;
      const cluster = values.find(keyIndex - 1, value[i]);
      const lastReturn = cluster < 0 ? NO_WRITE : latestReturn[cluster];
      if (lastReturn > latestCallBefore[i]) continue;
      wrong.push(i);
      if (lastReturn > NO_WRITE) outdated++;
    } else if (isCall) {
      if (open[keyIndex] > 0) {
        writesOverlapping++;
        overlapping[keyIndex] = 1;
      }
      open[keyIndex]++;
      called[keyIndex]++;
      const cluster = values.find(keyIndex - 1, value[i]);
      latestReturn[cluster] = Math.max(latestReturn[cluster], positions.return[i]);
    } else {
      open[keyIndex]--;
      latestCall[keyIndex] = Math.max(latestCall[keyIndex], positions.call[i]);
    }
  }
  return {
    steps,
    values,
    positions,
    events,
    latestCallBefore,
    wrong,
    outdated,
    reads,
    judged,
    readsOverlapping,
    writesOverlapping,
    overlapping,
  };
}
