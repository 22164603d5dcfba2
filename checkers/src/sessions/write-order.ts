import { rootOf, type CausalBase } from '../causal/base.ts';
import { nodeOf, WRITE, type Transactions } from '../transactions/columns.ts';
import { precedesLaterOnes } from '../transactions/graph/order-edges.ts';
import type { SessionGuarantee } from './guarantees.ts';

/**
 * A graph of the writes that precede each write. It has two vertices for each transaction: its write, and all reads of its session
 * up to its own. So it needs few edges, and a path between two writes passes a read only if the guarantees say so.
 *
 * ```
 *   write(t) ◄── write(previous write)
 *   write(t) ◄── reads(t) ◄── reads(previous transaction)
 *                reads(t) ◄── write(source of t)
 * ```
 */
export interface WriteOrder {
  /** Calls `visit` with each vertex that directly precedes this one. */
  forEachBefore(vertex: number, visit: (before: number) => void): void;
}

export const writeOf = (t: number): number => 2 * t;
export const readsOf = (t: number): number => 2 * t + 1;
export const isWrite = (vertex: number): boolean => (vertex & 1) === 0;
export const transactionAt = (vertex: number): number => vertex >> 1;

export interface WriteOrders {
  /** What a write depends on. */
  readonly dependencies: WriteOrder;
  /** The order that the reads of a session must respect: the dependencies, and what single nodes have ordered. */
  seenBy(session: number): WriteOrder;
}

/** Linear. `session` is a number that `rootOf` returns. */
export function writeOrders(base: CausalBase, guarantees: readonly SessionGuarantee[]): WriteOrders {
  const { start } = base.txns;
  const ordersWrites = guarantees.includes('monotonic writes');
  const ordersReads = guarantees.includes('writes follow reads');
  const previousWrite = previousOf(base, (t) => writes(base.txns, t), !ordersWrites);
  const previous = previousOf(base, () => true, !ordersReads);
  const orderOf = (followsWrites: boolean, followsReads: (t: number) => boolean): WriteOrder => ({
    forEachBefore(vertex, visit) {
      const t = transactionAt(vertex);
      if (isWrite(vertex)) {
        if (followsReads(t)) visit(readsOf(t));
        if (followsWrites && previousWrite[t] >= 0) visit(writeOf(previousWrite[t]));
        return;
      }
      if (previous[t] >= 0) visit(readsOf(previous[t]));
      for (let m = start[t]; m < start[t + 1]; m++) if (base.source[m] >= 0) visit(writeOf(base.source[m]));
    },
  });
  return {
    dependencies: orderOf(ordersWrites, () => ordersReads),
    seenBy: (session) => orderOf(true, (t) => ordersReads || rootOf(base, t) === session),
  };
}

export function writes({ start, kind }: Transactions, t: number): boolean {
  for (let m = start[t]; m < start[t + 1]; m++) if (kind[m] === WRITE) return true;
  return false;
}

/** For each transaction, the latest earlier one of its session that `counts`, or −1. */
function previousOf(base: CausalBase, counts: (t: number) => boolean, isAtSameNode: boolean): Int32Array {
  const { txns, position, sessions } = base;
  const previous = new Int32Array(txns.length);
  const last = new Map<number, number>();
  for (let t = 0; t < txns.length; t++) {
    if (position[t] < 0) continue;
    const place = rootOf(base, t) + sessions * (isAtSameNode ? nodeOf(txns, t) + 1 : 0);
    previous[t] = last.get(place) ?? -1;
    if (counts(t) && precedesLaterOnes(txns, t)) last.set(place, t);
  }
  return previous;
}
