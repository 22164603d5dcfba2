import { APPEND, LIST, type Transactions } from '../columns.ts';
import { addEdge, emptyEdges, RW, JUNCTION, WR, WW, type Edges } from '../graph/graph.ts';
import { isPrefix, type ListOrder } from './list-order.ts';
import type { Writers } from '../writers.ts';

export interface ListEdges {
  readonly edges: Edges;
  /** The number of nodes. Those from `txns.length` on are junctions. */
  readonly nodes: number;
  /** Whether a key has several unread appends, whose order is unknown. */
  readonly partial: boolean;
}

/** All of Adya's dependencies between transactions on lists that follow from the reads. Linear. */
export function listEdges(txns: Transactions, writers: Writers, order: ListOrder): ListEdges {
  const edges = emptyEdges(Math.max(1024, txns.key.length * 2));
  addWriteWrite(edges, txns, writers, order);
  const fullReads = addReads(edges, txns, writers, order);
  return { edges, ...addUnreadAppends(edges, txns, writers, order, fullReads) };
}

function addWriteWrite(edges: Edges, txns: Transactions, writers: Writers, order: ListOrder): void {
  for (let k = 0; k < order.size.length; k++) {
    let before = -1;
    for (let i = 0; i < order.size[k]; i++) {
      const v = txns.elements[order.start[k] + i];
      // A repeated element gives no information about its append.
      if (order.position[v] !== i) continue;
      const writer = committedWriter(v, writers, order);
      if (before >= 0 && writer >= 0) addEdge(edges, before, writer, WW);
      if (writer >= 0) before = writer;
    }
  }
}

/**
 * A read follows the writer of its last element and precedes the writer of the next one. Returns for each key
 * the transactions that read its whole list.
 */
function addReads(
  edges: Edges,
  txns: Transactions,
  writers: Writers,
  order: ListOrder,
): Map<number, Set<number>> {
  const { length, start, kind, key, value, elements } = txns;
  const fullReads = new Map<number, Set<number>>();
  const hasUnread = keysWithUnread(txns, order);
  for (let t = 0; t < length; t++) {
    if (!order.committed[t]) continue;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (kind[m] !== LIST) continue;
      const k = key[m];
      const size = sizeWithoutOwn(txns, writers, m, t);
      if (size > 0) {
        const from = committedWriter(elements[value[m] + size - 1], writers, order);
        if (from >= 0) addEdge(edges, from, t, WR);
      }
      if (!isPrefix(txns, order, m)) continue;
      if (size === order.size[k]) {
        if (hasUnread[k]) fullReads.set(k, (fullReads.get(k) ?? new Set<number>()).add(t));
        continue;
      }
      for (let i = size; i < order.size[k]; i++) {
        const v = elements[order.start[k] + i];
        const next = order.position[v] === i ? committedWriter(v, writers, order) : -1;
        if (next < 0) continue;
        addEdge(edges, t, next, RW);
        break;
      }
    }
  }
  return fullReads;
}

/**
 * The length of a list that was read, without the reader's own appends at the end, which give no information
 * about other transactions.
 */
export function sizeWithoutOwn(txns: Transactions, writers: Writers, m: number, t: number): number {
  let size = txns.size[m];
  const at = txns.value[m];
  while (size > 0 && writers.of[txns.elements[at + size - 1]] === t) size--;
  return size;
}

/** The transaction that certainly wrote a version, or −1. */
function committedWriter(version: number, writers: Writers, order: ListOrder): number {
  const writer = writers.of[version];
  return writer >= 0 && order.committed[writer] && !writers.ambiguous[version] ? writer : -1;
}

function keysWithUnread(txns: Transactions, order: ListOrder): Uint8Array {
  const hasUnread = new Uint8Array(txns.keys.length);
  forEachUnread(txns, order, (_, k) => (hasUnread[k] = 1));
  return hasUnread;
}

function forEachUnread(txns: Transactions, order: ListOrder, visit: (t: number, k: number) => void): void {
  const { length, start, kind, key, value } = txns;
  for (let t = 0; t < length; t++) {
    if (!order.committed[t]) continue;
    for (let m = start[t]; m < start[t + 1]; m++)
      if (kind[m] === APPEND && order.position[value[m]] === -1) visit(t, key[m]);
  }
}

/**
 * Adds dependencies of unread appends that took effect. They follow the writer of the last element read, and
 * every transaction that read the whole list without them.
 *
 * The latter are readers × writers edges, so they are routed through a junction. A reader that is itself
 * among the writers cannot use the junction, because it would lead back to the reader. Two such readers
 * contradict each other anyway, so connecting them in a ring loses nothing.
 */
function addUnreadAppends(
  edges: Edges,
  txns: Transactions,
  writers: Writers,
  order: ListOrder,
  readers: ReadonlyMap<number, ReadonlySet<number>>,
): { nodes: number; partial: boolean } {
  const unreadWriters = new Map<number, Set<number>>();
  forEachUnread(txns, order, (t, k) =>
    unreadWriters.set(k, (unreadWriters.get(k) ?? new Set<number>()).add(t)),
  );
  let nodes = txns.length;
  let partial = false;
  for (const [k, unreadTransactions] of unreadWriters) {
    if (unreadTransactions.size > 1) partial = true;
    const last = lastWriter(txns, writers, order, k);
    if (last >= 0) for (const t of unreadTransactions) addEdge(edges, last, t, WW);
    const allReaders = [...(readers.get(k) ?? [])];
    const otherReaders = allReaders.filter((t) => !unreadTransactions.has(t));
    const writingReaders = allReaders.filter((t) => unreadTransactions.has(t));
    if (otherReaders.length > 1 && unreadTransactions.size > 1) {
      const junction = nodes++;
      for (const t of otherReaders) addEdge(edges, t, junction, RW);
      for (const t of unreadTransactions) addEdge(edges, junction, t, JUNCTION);
    } else for (const from of otherReaders) for (const t of unreadTransactions) addEdge(edges, from, t, RW);
    for (const [i, from] of writingReaders.entries())
      addEdge(edges, from, writingReaders[(i + 1) % writingReaders.length], RW);
    const first = writingReaders[0];
    if (first !== undefined) for (const t of unreadTransactions) addEdge(edges, first, t, RW);
  }
  return { nodes, partial };
}

function lastWriter(txns: Transactions, writers: Writers, order: ListOrder, k: number): number {
  for (let i = order.size[k] - 1; i >= 0; i--) {
    const writer = committedWriter(txns.elements[order.start[k] + i], writers, order);
    if (writer >= 0) return writer;
  }
  return -1;
}
