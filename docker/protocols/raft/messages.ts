import type { Command } from 'labrys/kit';
import type { Configuration, ServerRole } from './configuration.ts';

/**
 * The messages between servers. Terms, indices and names are those of the paper (Ongaro & Ousterhout 2014).
 */
export type RaftMessages = {
  /** RequestVote RPC. */
  requestVote: { in: VoteRequest; out: { readonly term: number; readonly granted: boolean } };
  /** AppendEntries RPC. Without entries it is the heartbeat. */
  appendEntries: { in: AppendRequest; out: AppendReply };
  /** InstallSnapshot RPC. The snapshot is sent in one piece. */
  installSnapshot: { in: SnapshotRequest; out: AppendReply };
  /** TimeoutNow request of a leadership transfer (Ongaro’s thesis, §3.10): start an election at once. */
  timeoutNow: { in: { readonly term: number }; out: null };
  /** ReadIndex (Ongaro’s thesis, §6.4): up to which index a read has to wait. Only the leader can answer. */
  readIndex: { in: null; out: number };
  /** AddServer and RemoveServer RPC, for the leader. */
  change: { in: MembershipChange; out: null };
};

/** Part of each message from a candidate or leader. */
export interface Addressed {
  readonly term: number;
  /**
   * The {@link Server.id} of the receiver. A server that was removed and added again has a new id, and does
   * not answer messages for the old one.
   */
  readonly toId: number;
}

export interface VoteRequest extends Addressed {
  readonly lastIndex: number;
  readonly lastTerm: number;
  /**
   * Whether the election is part of a leadership transfer. If so, servers vote although they have a leader.
   */
  readonly transfer: boolean;
}

export interface AppendRequest extends Addressed {
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
}

export interface SnapshotRequest extends Addressed {
  readonly snapshot: Snapshot;
}

/** The state after all entries up to `index`. */
export interface Snapshot {
  readonly index: number;
  readonly term: number;
  readonly state: unknown;
  /** The latest configuration up to `index`. */
  readonly configuration: Configuration;
}

export interface AppendReply {
  readonly term: number;
  readonly ok: boolean;
  /**
   * If `ok`: the follower's durable log equals the leader's up to this index. Otherwise the index to try
   * next.
   */
  readonly match: number;
}

export interface MembershipChange {
  readonly node: string;
  readonly to: ServerRole | 'out';
}

export interface Entry {
  readonly term: number;
  readonly command: Command | { readonly f: 'configure'; readonly configuration: Configuration };
}
