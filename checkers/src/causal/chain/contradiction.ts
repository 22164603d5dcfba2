import type { CausalBase } from '../base.ts';

/**
 * A write that a read did not return, even though the reader's session knew about it. The missed write must therefore
 * precede the write that the read did return.
 */
export interface MissedWrite {
  /** The index of the read among the micro-operations. */
  readonly micro: number;
  /** The path of transactions from the write to the reader, which shows how the session knew about the write. */
  readonly path: readonly number[];
  /**
   * Further paths that the proof relies on. A single session guarantee may need them, because it does not make every
   * causal path a dependency. A path is shown only if it has a transaction that the proof would otherwise omit.
   */
  readonly dependencies?: readonly (readonly number[])[] | undefined;
}

/**
 * A proof that no order of the transactions explains a set of reads. In each of its paths, a transaction precedes the
 * next for one of three reasons: it is earlier in the same session, the next transaction read from it, or one of the
 * missed writes requires that order.
 */
export interface Contradiction {
  /**
   * The reads that failed to return a write even though their session knew about the write. All of these reads except
   * the last force some writes into a certain order, and the last read contradicts that order. The list is empty if
   * causality itself has a cycle.
   */
  readonly missed: readonly MissedWrite[];
  /**
   * A path of transactions that proves that the last read in `missed` was stale. It leads from the returned write to
   * the missed write, and is empty if the read returned the initial value. If `missed` is empty, the violation is a
   * cycle in causality, and the path instead leads from a read to the write that it returned.
   */
  readonly earlier: readonly number[];
}

export const readerOf = ({ path }: MissedWrite): number => path.at(-1) as number;

/** Returns the first micro-operation of `reader` that read from `writer`, or −1 if there is none. */
export function readFrom({ txns, source }: CausalBase, writer: number, reader: number): number {
  for (let m = txns.start[reader]; m < txns.start[reader + 1]; m++) if (source[m] === writer) return m;
  return -1;
}

/** Returns the session of transaction `t`, as it is numbered in the original history. */
export const sessionOf = ({ txns }: CausalBase, t: number): number => txns.processes[txns.process[t]];

/** Returns the pairs of consecutive transactions in a path. */
export function linksOf(path: readonly number[]): (readonly [from: number, to: number])[] {
  return path.slice(1).map((to, i) => [path[i], to]);
}
