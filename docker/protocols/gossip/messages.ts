import type { Key } from 'labrys/kit';

/** The messages between nodes. */
export type GossipMessages = {
  /**
   * Anti-entropy: sends the own digest. Returns the peer's digest and, with `wants`, the updates that the
   * sender lacks.
   */
  compare: { in: { readonly digest: Digest; readonly wants: boolean }; out: Difference };
  /** Anti-entropy: sends updates that the peer lacks. */
  push: { in: readonly Update[]; out: void };
  /** Rumour mongering: sends hot rumours. Returns for each whether it was new to the peer. */
  rumours: { in: readonly Update[]; out: readonly boolean[] };
};

/** One broadcast. Each node numbers the broadcasts of its clients from 1, without gaps. */
export interface Update {
  readonly origin: string;
  readonly number: number;
  readonly topic: Key;
  readonly value: number;
}

/** For each origin, the number up to which all updates are present. */
export type Digest = Readonly<Record<string, number>>;

interface Difference {
  readonly digest: Digest;
  readonly lacks: readonly Update[];
}

/** The operations of the workload `broadcast`. */
export type GossipOperations = {
  broadcast: { in: number; out: void };
  read: { in: void; out: readonly number[] };
};
