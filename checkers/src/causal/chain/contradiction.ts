import type { CausalBase } from '../base.ts';

/** A read that did not return a write of which its session knew. That write must therefore precede the one that it returned. */
export interface MissedWrite {
  /** The read, as a micro-operation. */
  readonly micro: number;
  /** How the session knew of it: transactions from the write to the reader. */
  readonly path: readonly number[];
}

/**
 * Why no order explains some reads. In a path, each transaction precedes the next: in their session, because the next one read from
 * it, or because one of the missed writes demands it.
 */
export interface Contradiction {
  /** The last one cannot be explained, given the others. Empty if causality itself has a cycle. */
  readonly missed: readonly MissedWrite[];
  /**
   * A path from the write that the last read returned to the one that it missed. Empty if it returned the initial value. Without
   * missed writes, a path from a read to the write that it returned.
   */
  readonly earlier: readonly number[];
}

export const readerOf = ({ path }: MissedWrite): number => path.at(-1) as number;

/** The first micro-operation with which `reader` read from `writer`, or −1. */
export function readFrom({ txns, source }: CausalBase, writer: number, reader: number): number {
  for (let m = txns.start[reader]; m < txns.start[reader + 1]; m++) if (source[m] === writer) return m;
  return -1;
}

/** The number by which the history knows the session of a transaction. */
export const sessionOf = ({ txns }: CausalBase, t: number): number => txns.processes[txns.process[t]];

/** The pairs of neighbours in a path. */
export function linksOf(path: readonly number[]): (readonly [from: number, to: number])[] {
  return path.slice(1).map((to, i) => [path[i], to]);
}
