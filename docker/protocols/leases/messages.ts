import type { Key } from 'labrys/kit';

/** A request for a lease, or for its renewal. */
export interface Request {
  readonly key: Key;
  /** The node that asks, with a random number for each of its starts. */
  readonly holder: string;
  /** Increases with each request of this holder. */
  readonly number: number;
}

export type LeaseMessages = {
  /** Returns whether the lease was granted. */
  grant: { in: Request; out: boolean };
  /** Gives a lease back before it ends. */
  giveBack: { in: Request; out: void };
};

/** The id of a hold, and the time in ms for which the client may rely on it. */
export type Grant = readonly [hold: string, leaseMs: number];

/** The operations of the workload `lock`. */
export type LockOperations = {
  acquire: { in: void; out: false | Grant };
  use: { in: string; out: boolean };
  release: { in: string; out: boolean };
};
