import type { Command } from 'labrys/kit';

/**
 * The messages between nodes. Phases and names are those of “Paxos Made Simple” (Lamport 2001, §3), for all
 * slots at once.
 */
export type MultiPaxosMessages = {
  /** Phase 1, for every slot from `from` on. */
  prepare: { in: { readonly ballot: Ballot; readonly from: number }; out: PrepareReply };
  /** Phase 2, for one slot. */
  accept: { in: Accept; out: Reply };
  /** The leader's heartbeat. All slots up to `chosen` are chosen. */
  lead: { in: { readonly ballot: Ballot; readonly chosen: number }; out: Reply };
  /** Returns the commands that were chosen from slot `from` on. */
  catchUp: { in: { readonly from: number }; out: Chosen };
};

/** Ordered by round, then by node, so that no two leaders use the same ballot. */
export type Ballot = readonly [round: number, node: string];

export interface Reply {
  readonly ok: boolean;
  /** The highest ballot that the acceptor has promised. */
  readonly promised: Ballot;
}

export interface PrepareReply extends Reply {
  readonly accepted: readonly Proposal[];
  /**
   * Replaces the proposals of chosen slots that the acceptor has compacted. Null if none of them is
   * requested.
   */
  readonly snapshot: Snapshot | null;
}

interface Accept extends Proposal {
  /** All slots up to this one are chosen. */
  readonly chosen: number;
}

export interface Proposal {
  readonly slot: number;
  readonly ballot: Ballot;
  readonly command: Command;
}

/** The state after the commands of the first `slots` slots. */
export interface Snapshot {
  readonly slots: number;
  readonly state: unknown;
}

interface Chosen {
  readonly snapshot: Snapshot | null;
  readonly commands: readonly Command[];
}

export const NO_BALLOT: Ballot = [0, ''];

export function isHigher(a: Ballot, b: Ballot): boolean {
  return a[0] !== b[0] ? a[0] > b[0] : a[1] > b[1];
}

export function isSame(a: Ballot, b: Ballot): boolean {
  return a[0] === b[0] && a[1] === b[1];
}
