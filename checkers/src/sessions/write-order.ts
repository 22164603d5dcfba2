import { rootOf, type CausalBase } from '../causal/base.ts';
import { grouped } from '../tools/groups.ts';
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

/** For each transaction, the latest earlier one of its session that precedes it, or −1. */
interface Previous {
  readonly anywhere: Int32Array;
  readonly atSameNode: Int32Array;
}

/** What the orders of all guarantees are made of. */
export interface SessionLinks {
  readonly write: Previous;
  readonly transaction: Previous;
}

/** `session` is a number that `rootOf` returns. */
export function writeOrders(
  base: CausalBase,
  links: SessionLinks,
  guarantees: readonly SessionGuarantee[],
): WriteOrders {
  const { start } = base.txns;
  const ordersWrites = guarantees.includes('monotonic writes');
  const ordersReads = guarantees.includes('writes follow reads');
  const previousWrite = links.write[ordersWrites ? 'anywhere' : 'atSameNode'];
  const previous = links.transaction[ordersReads ? 'anywhere' : 'atSameNode'];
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

/** Linear. */
export function sessionLinks(base: CausalBase): SessionLinks {
  const { txns, position, sessions } = base;
  const { members } = grouped(sessions, (add) => {
    for (let t = 0; t < txns.length; t++) if (position[t] >= 0) add(rootOf(base, t), t);
  });
  const previousOf = (counts: (t: number) => boolean): Previous => {
    const [anywhere, atSameNode] = [new Int32Array(txns.length), new Int32Array(txns.length)];
    const lastAt = new Map<number, number>();
    for (let i = 0, last = -1; i < members.length; i++) {
      const t = members[i];
      if (last >= 0 && rootOf(base, last) !== rootOf(base, t)) {
        last = -1;
        lastAt.clear();
      }
      anywhere[t] = last;
      atSameNode[t] = lastAt.get(nodeOf(txns, t)) ?? -1;
      if (counts(t) && precedesLaterOnes(txns, t)) lastAt.set(nodeOf(txns, t), (last = t));
    }
    return { anywhere, atSameNode };
  };
  return { write: previousOf((t) => writes(txns, t)), transaction: previousOf(() => true) };
}
