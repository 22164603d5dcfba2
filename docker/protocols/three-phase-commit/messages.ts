import type { Key } from 'labrys/kit';
import type { Decision, Transaction, Vote } from '../two-phase-commit/messages.ts';
import type { TransactionState } from './transaction-log.ts';

/** The messages between nodes. */
export type CommitMessages = {
  /** canCommit. Returns the vote. */
  vote: { in: VoteRequest; out: Vote };
  /** preCommit: all nodes have voted yes. The reply follows when it is durable. */
  precommit: { in: Key; out: void };
  /** doCommit, or abort. The reply follows when the decision is durable. */
  decide: { in: { readonly id: Key; readonly decision: Decision }; out: void };
  /**
   * A participant that knows no decision asks a node to run the termination protocol. Returns the decision if
   * the node knows it, `taken` if it is responsible for the transaction now, or `recovering` if it was down
   * itself.
   */
  terminate: { in: Key; out: Decision | 'taken' | 'recovering' };
  /** STATE-REQ. `takesOver`: the sender is the new coordinator. A node that was down only asks. */
  state: { in: { readonly id: Key; readonly takesOver: boolean }; out: TransactionState };
};

export interface VoteRequest extends Transaction {
  readonly coordinator: string;
}

/** Clients see `prepared` for both `waiting` and `precommitted`. */
export type Outcome = readonly [state: 'unknown' | 'prepared' | Decision, value: number | null];

/** The operations of the workload `atomic-commit`. */
export type CommitOperations = {
  transact: { in: readonly [value: number, no: number | null]; out: Decision };
  outcome: { in: void; out: Outcome };
  settled: { in: void; out: Outcome };
};
