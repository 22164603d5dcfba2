import type { Key } from 'labrys/kit';

/**
 * The messages between nodes. The names are those of “Paxos Made Simple” (Lamport 2001). Each key is one
 * instance.
 */
export type PaxosMessages = {
  /**
   * Phase 1: the acceptor promises to accept no proposal below this ballot, and returns what it has accepted.
   */
  prepare: { in: { readonly key: Key; readonly ballot: Ballot }; out: PrepareReply };
  /** Phase 2: the acceptor accepts the value, unless it has promised a higher ballot. */
  accept: { in: { readonly key: Key; readonly ballot: Ballot; readonly value: number }; out: AcceptReply };
  /** Tells the learners that a majority has accepted the value. */
  chosen: { in: { readonly key: Key; readonly value: number }; out: void };
};

/** Ordered by round, then by node, so that no two proposers use the same ballot. */
export type Ballot = readonly [round: number, node: string];

export interface AcceptReply {
  readonly ok: boolean;
  /** The highest ballot that the acceptor has promised. */
  readonly promised: Ballot;
}

export interface PrepareReply extends AcceptReply {
  readonly accepted: Proposal | null;
}

export interface Proposal {
  readonly ballot: Ballot;
  readonly value: number;
}

export const NO_BALLOT: Ballot = [0, ''];

export function isHigher(a: Ballot, b: Ballot): boolean {
  return a[0] !== b[0] ? a[0] > b[0] : a[1] > b[1];
}

/** The operations of the workload `consensus`. */
export type ConsensusOperations = {
  propose: { in: number; out: number };
  learned: { in: void; out: number | null };
};
