import type { Command } from 'labrys/kit';

/**
 * The messages between servers. Names and phases are those of Junqueira, Reed & Serafini (DSN 2011). The
 * reply to a call is the paper’s acknowledgement.
 */
export type ZabMessages = {
  /** Phase 0, leader election: returns the server's role and vote. */
  look: { in: null; out: LookReply };
  /** CEPOCH: a follower connects to the prospective leader, with the last epoch that it has promised. */
  follow: { in: { readonly acceptedEpoch: number }; out: true };
  /**
   * NEWEPOCH, and ACK-E: the follower promises to accept nothing of earlier epochs, and returns its history.
   */
  newEpoch: { in: Session; out: AckEpoch };
  /** NEWLEADER, and ACK-LD: the initial history of the epoch, which is durable when the follower replies. */
  newLeader: { in: Session & { readonly sync: Sync }; out: true };
  /** COMMIT-LD, or UPTODATE in ZooKeeper: a quorum has the initial history. */
  upToDate: { in: Session & { readonly commit: Zxid }; out: true };
  /** PROPOSE, and ACK: the transaction is durable, after all earlier ones. */
  propose: { in: Session & { readonly previous: Zxid; readonly txn: Txn }; out: true };
  /** COMMIT of all transactions up to `commit`. It is also the heartbeat. */
  commit: { in: Session & { readonly commit: Zxid }; out: true };
  /** A follower forwards a request of its client. */
  request: { in: Request; out: true };
  /** Returns the last delivered transaction. Only used by the bug `sync-trusts-lead`. */
  delivered: { in: null; out: Zxid };
};

/** Identifies a transaction: the epoch of the primary that proposed it, and its number in that epoch. */
export type Zxid = readonly [epoch: number, counter: number];

/**
 * A leader’s connection to one follower. When it breaks, the follower starts a new session and ignores late
 * messages of the old one.
 */
export interface Session {
  readonly epoch: number;
  readonly number: number;
}

export interface LookReply {
  readonly role: Role;
  readonly vote: Vote;
}

export type Role = 'looking' | 'following' | 'leading';

/** How recent a history is: the last epoch that its server has begun, then the last transaction. */
export interface Vote {
  readonly currentEpoch: number;
  readonly last: Zxid;
}

export interface AckEpoch {
  /** Whether the follower promised the epoch for the first time. A repeated promise does not count. */
  readonly promised: boolean;
  readonly currentEpoch: number;
  readonly history: AcceptedHistory;
}

/** The state after all transactions up to `base`, and the transactions after it. */
export interface AcceptedHistory {
  readonly base: Snapshot;
  readonly txns: readonly Txn[];
}

export interface Snapshot {
  readonly zxid: Zxid;
  readonly state: unknown;
}

/** Makes a follower’s history equal to the leader’s: transactions after a common one, or a new base. */
export type Sync =
  | { readonly after: Zxid; readonly txns: readonly Txn[] }
  | { readonly base: Snapshot; readonly txns: readonly Txn[] };

/**
 * A change of the state, computed by the primary. A compare-and-set becomes a write or a no-op. So the change
 * is valid only after the earlier changes of the same primary.
 */
export interface Txn {
  readonly zxid: Zxid;
  readonly change: Command;
  /** The result of a compare-and-set. */
  readonly swapped?: boolean;
  readonly request: RequestId;
}

/**
 * Identifies a client request. The server that received it replies to the client, unless it has restarted
 * since.
 */
export interface RequestId {
  readonly node: string;
  /** The number of times that the server has started. */
  readonly boot: number;
  readonly number: number;
}

export interface Request {
  readonly command: Command;
  readonly origin: RequestId;
}

/**
 * An event inside a server, for tests. With `installed` it takes over a state that includes all transactions
 * up to `upTo`.
 */
export type ObservedEvent =
  | { readonly what: 'broadcast'; readonly txn: Txn }
  | { readonly what: 'delivered'; readonly txn: Txn; readonly result: unknown }
  | { readonly what: 'installed'; readonly upTo: Zxid };

export const ZERO_ZXID: Zxid = [0, 0];

export function isLater(a: Zxid, b: Zxid): boolean {
  return a[0] !== b[0] ? a[0] > b[0] : a[1] > b[1];
}

export function isSame(a: Zxid, b: Zxid): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

export function isMoreRecent(a: Vote, b: Vote): boolean {
  return a.currentEpoch !== b.currentEpoch ? a.currentEpoch > b.currentEpoch : isLater(a.last, b.last);
}

export function voteOf({
  currentEpoch,
  history: { base, txns },
}: Pick<AckEpoch, 'currentEpoch' | 'history'>): Vote {
  return { currentEpoch, last: txns.at(-1)?.zxid ?? base.zxid };
}
