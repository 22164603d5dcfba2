import type { Key } from 'labrys/kit';

/**
 * A granted lock: its ticket, which is also the fencing token, and the lease. Null: the lease does not
 * expire.
 */
export type Grant = readonly [ticket: number, leaseMs: number | null];

export interface LockTicket {
  readonly key: Key;
  readonly ticket: number;
}

/**
 * Client operations that other nodes forward: `acquire` and `release` to the lock server, `use` to the guard.
 */
export type TicketMessages = {
  acquire: { in: Key; out: false | Grant };
  release: { in: LockTicket; out: boolean };
  use: { in: LockTicket; out: boolean };
};

/** The operations of the workload `lock`. */
export type LockOperations = {
  acquire: { in: void; out: false | Grant };
  use: { in: number; out: boolean };
  release: { in: number; out: boolean };
};
