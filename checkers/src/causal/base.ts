import type { Transactions } from '../transactions/columns.ts';
import { addEdge, emptyEdges, SO, WR, type Edges, graphOf } from '../transactions/graph/graph.ts';
import { precedesLaterOnes, sessionOrder } from '../transactions/graph/order-edges.ts';
import type { RegisterReads } from '../transactions/registers/register-reads.ts';
import { grouped } from '../tools/groups.ts';

/**
 * The relations that generate causality: session order and reads-from. Only transactions that took effect are
 * included. A plain read or write is a transaction with one micro-operation.
 *
 * Each session is a chain. If a client continued after an operation of unknown outcome, that operation may
 * take effect after later ones. It then forms a session of its own, which branches off from that of the client.
 */
export interface CausalBase {
  /** The history, with processes renumbered as sessions. */
  readonly txns: Transactions;
  /** For each micro-operation, the transaction it read from; see {@link RegisterReads}. */
  readonly source: Int32Array;
  readonly sessions: number;
  /** A transaction's position in its session; −1 if it did not take effect. */
  readonly position: Int32Array;
  /** Session `s` is `members[sessionStart[s]] … members[sessionStart[s + 1] − 1]`. */
  readonly members: Int32Array;
  readonly sessionStart: Int32Array;
  /** For each session, the transaction after which it branches off, or −1. */
  readonly branchedFrom: Int32Array;
  /** For each session, a number that it shares with its branches. See {@link rootOf}. */
  readonly root: Int32Array;
  /**
   * The readers of transaction `t`, once per read, and the first members of sessions that branch off after
   * it: `readers[readersStart[t]] …`.
   */
  readonly readers: Int32Array;
  readonly readersStart: Int32Array;
}

export function causalBase(
  txns: Transactions,
  reads: Pick<RegisterReads, 'source' | 'committed'>,
): CausalBase {
  const { length: n, start } = txns;
  const { source, committed } = reads;
  const chained = splitIntoChains(txns, committed);
  const { process } = chained.txns;
  const sessions = chained.branchedFrom.length;
  const { start: sessionStart, members } = grouped(sessions, (add) => {
    for (let t = 0; t < n; t++) if (committed[t]) add(process[t], t);
  });
  const position = new Int32Array(n).fill(-1);
  for (let i = 0; i < members.length; i++) position[members[i]] = i - sessionStart[process[members[i]]];
  const { start: readersStart, members: readers } = grouped(n, (add) => {
    for (let t = 0; t < n; t++)
      for (let m = start[t]; m < start[t + 1] && committed[t]; m++) if (source[m] >= 0) add(source[m], t);
    for (const [s, from] of chained.branchedFrom.entries())
      if (from >= 0) add(from, members[sessionStart[s]]);
  });
  return { ...chained, source, sessions, position, members, sessionStart, readers, readersStart };
}

/** Splits processes into chains. A new chain begins if a transaction need not follow the previous one. */
function splitIntoChains(
  txns: Transactions,
  committed: Uint8Array,
): Pick<CausalBase, 'txns' | 'branchedFrom' | 'root'> {
  const previous = sessionOrder(txns);
  const process = new Int32Array(txns.length);
  const names: number[] = [];
  const branchedFrom: number[] = [];
  const root: number[] = [];
  // For each client whose last transaction has neither a predecessor nor an answer, the root of that one.
  const unanswered = new Int32Array(txns.processes.length).fill(-1);
  const last = new Int32Array(txns.processes.length);
  for (let t = 0; t < txns.length; t++) if (committed[t]) last[txns.process[t]] = t;
  for (let t = 0; t < txns.length; t++) {
    if (!committed[t]) continue;
    const before = previous(t);
    let chain = before < 0 ? -1 : process[before];
    if (chain < 0 || (!precedesLaterOnes(txns, t) && t !== last[txns.process[t]])) {
      chain = names.push(txns.processes[txns.process[t]]) - 1;
      branchedFrom.push(before);
      const first = unanswered[txns.process[t]];
      root.push(before >= 0 ? root[process[before]] : first >= 0 ? first : chain);
    }
    unanswered[txns.process[t]] = before < 0 && !precedesLaterOnes(txns, t) ? root[chain] : -1;
    process[t] = chain;
  }
  return {
    txns: { ...txns, process, processes: names },
    branchedFrom: Int32Array.from(branchedFrom),
    root: Int32Array.from(root),
  };
}

/** The session of a transaction, or the one from which that branches off. If that begins with a branch, the branch stands for both. */
export function rootOf({ txns, root }: CausalBase, t: number): number {
  return root[txns.process[t]];
}

/** The next transaction of the same session, or −1. */
export function successor(base: CausalBase, t: number): number {
  const s = base.txns.process[t];
  const at = base.sessionStart[s] + base.position[t] + 1;
  return at < base.sessionStart[s + 1] ? base.members[at] : -1;
}

/** The previous transaction of the same session, or the one after which the session branches off, or −1. */
export function predecessor(base: CausalBase, t: number): number {
  const s = base.txns.process[t];
  const position = base.position[t];
  if (position === 0) return base.branchedFrom[s];
  return position < 0 ? -1 : base.members[base.sessionStart[s] + position - 1];
}

/**
 * Topological order of transactions by session order, reads-from and the `extra` edges (Kahn's algorithm).
 * Shorter than `members` if there is a cycle.
 */
export function topologicalOrder(base: CausalBase, extra: Edges = emptyEdges(0)): Int32Array {
  const { members, readers, readersStart, txns } = base;
  const degree = new Int32Array(txns.length);
  const { start: extraStart, to: extraTo } = graphOf(txns.length, extra);
  for (const t of extraTo) degree[t]++;
  for (let r = 0; r < readers.length; r++) degree[readers[r]]++;
  for (let i = 0; i < members.length; i++) {
    const t = members[i];
    if (base.position[t] > 0) degree[t]++;
  }
  const order = new Int32Array(members.length);
  let tail = 0;
  for (let t = 0; t < txns.length; t++) if (degree[t] === 0 && base.position[t] >= 0) order[tail++] = t;
  for (let head = 0; head < tail; head++) {
    const t = order[head];
    const after = successor(base, t);
    if (after >= 0 && --degree[after] === 0) order[tail++] = after;
    for (let r = readersStart[t]; r < readersStart[t + 1]; r++)
      if (--degree[readers[r]] === 0) order[tail++] = readers[r];
    for (let e = extraStart[t]; e < extraStart[t + 1]; e++)
      if (--degree[extraTo[e]] === 0) order[tail++] = extraTo[e];
  }
  return order.subarray(0, tail);
}

/** Session order and reads-from as a list of edges, for reporting cycles. */
export function causalEdges(base: CausalBase): Edges {
  const edges = emptyEdges(base.members.length * 2 + 16);
  for (const t of base.members) {
    const after = successor(base, t);
    if (after >= 0) addEdge(edges, t, after, SO);
    for (let r = base.readersStart[t]; r < base.readersStart[t + 1]; r++)
      addEdge(edges, t, base.readers[r], WR);
  }
  return edges;
}
