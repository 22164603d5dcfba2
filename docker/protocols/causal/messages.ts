import type { Key } from 'labrys/kit';

/** For each node, how many of the writes that it has accepted are included. A missing node counts as 0. */
export type VersionVector = Readonly<Record<string, number>>;

export interface Write {
  /** The node that accepted it from a client. */
  readonly origin: string;
  /** Its position among the writes of that node, from 1. */
  readonly number: number;
  /** A Lamport timestamp: higher than those of all writes that its node had. */
  readonly time: number;
  readonly key: Key;
  /** `null` deletes the key. */
  readonly value: number | null;
}

/** What a session has seen, and what it has written. */
export interface Token {
  readonly read: VersionVector;
  readonly written: VersionVector;
}

export type CausalMessages = {
  /** The first writes that this vector does not include, in the order of the peer's log. */
  pull: { in: VersionVector; out: readonly Write[] };
};

export type CausalOperations = {
  read: { in: void; out: number | null };
  write: { in: number; out: void };
  delete: { in: void; out: void };
};
