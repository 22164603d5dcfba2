import type { Key } from 'labrys/kit';

/** Each service runs on one node, in the order of names. The other nodes forward client operations. */
export const SERVICES = ['orders', 'payments', 'stock', 'queue'] as const;
export type Service = (typeof SERVICES)[number];
/** The services that an order charges. */
export type Account = 'payments' | 'stock';

export interface Order {
  readonly id: Key;
  /** Customer 0 cannot pay. */
  readonly customer: number;
  /** Item 0 is out of stock. */
  readonly item: number;
  /** The number of items, which cost 1 each. */
  readonly quantity: number;
}

export type OrderState = 'pending' | 'confirmed' | 'cancelled';

/**
 * What an account does for an order: `charge` it, or `hold` the amount first and then `confirm`. `refund` and
 * `release` undo that.
 */
export type Action = 'charge' | 'refund' | 'hold' | 'confirm' | 'release';

interface AccountRequest {
  readonly action: Action;
  readonly order: Order;
}

/** What an account has recorded about an order. */
export interface Entry {
  readonly charged: number;
  readonly held: number;
}

/** A message of the queue. The event names what its receiver should do. */
export interface Message {
  readonly event: 'pay' | 'ship' | 'refund' | 'confirm' | 'cancel';
  readonly order: Order;
  readonly from: Service;
}

export type Verdict = 'commit' | 'rollback' | 'wait';

export type ServiceMessages = {
  /** To `orders`: accept an order. The reply follows when it is durable. */
  place: { in: Order; out: void };
  /** To `orders`. */
  stateOf: { in: Key; out: OrderState | 'unknown' };
  /** To an account. */
  entryOf: { in: Key; out: Entry };
  /** To an account. Returns false if it refuses. */
  request: { in: AccountRequest; out: boolean };
  /** To the fourth node, which passes the request on. */
  forward: { in: AccountRequest & { readonly to: Account }; out: boolean };
  /** From the queue to a service. A reply removes the message from the queue. */
  deliver: { in: Message; out: void };
  /** To the queue. The reply follows when the messages are durable. */
  send: { in: readonly Message[]; out: void };
  /** To the queue: store a message that is delivered only after `finish`. Returns its number. */
  prepare: { in: Message; out: number };
  finish: { in: { readonly number: number; readonly commit: boolean }; out: void };
  /** From the queue to the sender of a prepared message: was its local transaction committed? */
  checkBack: { in: Message; out: Verdict };
};

/** The operations of the workload `orders`. */
export type OrderOperations = {
  order: { in: readonly [customer: number, item: number, quantity: number]; out: void };
  status: { in: void; out: readonly [state: string, paid: number, shipped: number, held: number] };
  settled: OrderOperations['status'];
};

/** Calls a service, on this node or another one. */
export type CallService = <N extends keyof ServiceMessages>(
  service: Service,
  name: N,
  body: ServiceMessages[N]['in'],
) => Promise<ServiceMessages[N]['out']>;

/** Resolves when the messages are durable in a queue. It delivers each of them at least once. */
export type SendMessages = (messages: readonly Message[]) => Promise<void>;
