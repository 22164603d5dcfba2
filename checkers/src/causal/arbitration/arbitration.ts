import type { CausalBase } from '../base.ts';
import { blocksOf, clocksOf } from '../clocks.ts';
import { type OrderConstraints, noConstraints, addConstraint } from '../commit-order.ts';
import { forEachVisibleWrite, writesBySession } from '../writes-by-session.ts';
import { Budget } from '../../tools/budget.ts';
import { INITIAL_WRITER } from '../../transactions/registers/register-reads.ts';
import type { IncrementalOrder } from './incremental-order.ts';
import { SkippedWrites } from './skipped-writes.ts';

/**
 * # Causal convergence (CCv) by incremental ordering
 *
 * CCv holds if one total order of all transactions extends causality and explains every read: among the
 * writes to x in the reader's causal past, the read returns the last one. The search starts from an order
 * close to that of the calls, and examines each read of x by R from T1:
 *
 * ```
 *   … T1(x) … T2(x) … T3(x) … R …        valid, unless T2 or T3 is in R's causal past: then it must precede T1
 * ```
 *
 * Usually there is no write between T1 and R, or none in R's causal past. The part of that past which lies
 * between T1 and R takes a short backward sweep from R. The latest write that must precede T1 adds an edge; an edge
 * for each would be quadratic with few keys and stale reads. The segments between T1 and such writes are then sorted again, and only the transactions that moved are
 * examined again, until there are no new edges (the order explains every read) or the edges form a cycle (no
 * order does). Without vector clocks, this is nearly linear for any number of sessions, if reads are not very
 * stale.
 */
export type Arbitration =
  | { readonly holds: true }
  /** A read of the initial value although a write was in the reader's causal past. */
  | { readonly holds: false; readonly stale: { readonly micro: number; readonly skipped: number } }
  /** The constraints from reads form a cycle with session order and reads-from. */
  | { readonly holds: false; readonly constraints: OrderConstraints }
  | { readonly holds: 'unknown' };

const MAX_ROUNDS = 100;
/** Vector clocks cost about as much as a sweep over the history for each session, and at least as much as so many. */
const MIN_SWEEPS = 100;

/**
 * @param ordering must contain all transactions. It is modified
 * @param onSkip gets writes that reads skipped, among them the latest of each read that the initial order has after the one that was returned
 */
export function arbitrate(
  base: CausalBase,
  ordering: IncrementalOrder,
  budget: Budget = new Budget(),
  onSkip?: (micro: number, skipped: number) => void,
): Arbitration {
  const { order, rank } = ordering;
  const constraints = noConstraints();
  let stale: { micro: number; skipped: number } | undefined;
  let outOfOrder: Segment[] = [];
  const onSkipped = (micro: number, source: number, skipped: number): void => {
    onSkip?.(micro, skipped);
    if (source === INITIAL_WRITER) {
      stale ??= { micro, skipped };
      return;
    }
    addConstraint(constraints, skipped, source, micro);
    ordering.require(skipped, source);
    outOfOrder.push({ from: rank[source], to: rank[skipped] });
  };
  const skippedWrites = new SkippedWrites(base, ordering, onSkipped, budget);
  skippedWrites.checkAll(order);
  for (let round = 0; round < MAX_ROUNDS; round++) {
    if (stale) return { holds: false, stale };
    if (outOfOrder.length === 0) return { holds: true };
    if (skippedWrites.swept > Math.max(MIN_SWEEPS, base.sessions) * order.length) break;
    const segments = mergeOverlapping(outOfOrder);
    outOfOrder = [];
    for (const { from, to } of segments) {
      if (!ordering.reorder(from, to)) return { holds: false, constraints };
      skippedWrites.reordered(order.subarray(from, to + 1));
    }
    skippedWrites.check(order, affectedRanks(base, ordering, segments));
  }
  return { holds: 'unknown' };
}

/** Positions `from` to `to` of an order, both inclusive. */
export interface Segment {
  readonly from: number;
  readonly to: number;
}

/** Merges overlapping segments and sorts them. */
export function mergeOverlapping(segments: readonly Segment[]): Segment[] {
  const merged: { from: number; to: number }[] = [];
  for (const { from, to } of segments.toSorted((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last && from <= last.to) last.to = Math.max(last.to, to);
    else merged.push({ from, to });
  }
  return merged;
}

/** The ranks in these segments, and those that read from them, in ascending order. */
function affectedRanks(
  base: CausalBase,
  { order, rank }: IncrementalOrder,
  segments: readonly Segment[],
): Int32Array {
  const ranks: number[] = [];
  const isAdded = new Uint8Array(base.txns.length);
  const add = (t: number): void => {
    if (isAdded[t]) return;
    isAdded[t] = 1;
    ranks.push(rank[t]);
  };
  for (const { from, to } of segments)
    for (let i = from; i <= to; i++) {
      const t = order[i];
      add(t);
      for (let r = base.readersStart[t]; r < base.readersStart[t + 1]; r++) add(base.readers[r]);
    }
  return new Int32Array(ranks).toSorted();
}

/**
 * All constraints from reads, found with vector clocks. Used if reads are so stale that backward sweeps would
 * take longer. The caller checks the constraints for cycles.
 */
export function arbitrateByClocks(
  base: CausalBase,
  order: Int32Array,
  clockBytes: number,
  budget: Budget,
): Exclude<Arbitration, { holds: 'unknown' | true }> {
  const constraints = noConstraints();
  const writes = writesBySession(base);
  let stale: { micro: number; skipped: number } | undefined;
  let room: Int32Array | undefined;
  for (const block of blocksOf(base, clockBytes)) {
    const clocks = clocksOf(base, order, block, budget, room);
    room = clocks.row;
    forEachVisibleWrite(base, writes, clocks, budget, (_, micro, from, skipped) => {
      if (from >= 0) addConstraint(constraints, skipped, from, micro);
      else stale ??= { micro, skipped };
    });
  }
  return stale ? { holds: false, stale } : { holds: false, constraints };
}
