import { OK } from '../history/outcome-codes.ts';
import { INITIAL } from '../transactions/columns.ts';
import type { OpenReads } from './open-reads.ts';

/** The limits of a horizon, in transactions. */
const NEAREST = 1000;
const FARTHEST = 30_000;
/** The number of certain reads that are one sample of the lag. */
const SAMPLE = 200;

/**
 * For each transaction, how many transactions earlier a write must have begun to have probably reached it. That is twice the longest lag
 * that the reads with a certain source show at about the same time. `place` is the inverse of `open.order`. Linear in the skipped writes.
 */
export function horizonsOf(open: OpenReads, place: Int32Array): (t: number) => number {
  const { txns, order, certain } = open;
  const sampleOf = new Int32Array(order.length);
  const lags = [0];
  let reads = 0;
  for (const t of order) {
    sampleOf[t] = lags.length - 1;
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
      if (certain[m] < INITIAL) continue;
      lags.push(Math.max(lags.pop() as number, lagOf(open, place, m)));
      if (++reads % SAMPLE === 0) lags.push(0);
    }
  }
  return (t) => {
    if (reads < SAMPLE) return FARTHEST;
    const near = lags.slice(Math.max(0, sampleOf[t] - 2), sampleOf[t] + 3);
    return Math.min(FARTHEST, Math.max(NEAREST, 2 * Math.max(...near)));
  };
}

/** A write that a read skipped had not arrived yet, or was concurrent with the one that it returned. Either shows a lag. */
function lagOf(open: OpenReads, place: Int32Array, read: number): number {
  const { certain, transactionOf, txns } = open;
  const from = certain[read] === INITIAL ? -Infinity : place[transactionOf[certain[read]]];
  const to = place[transactionOf[read]];
  let lag = 0;
  for (const write of open.writesBefore(read)) {
    const writer = transactionOf[write];
    if (place[writer] - from <= lag || lag >= FARTHEST) break;
    if (txns.outcome[writer] === OK) lag = Math.max(lag, Math.min(to - place[writer], place[writer] - from));
  }
  return lag;
}
