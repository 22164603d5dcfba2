import type { Key } from 'labrys/kit';

/**
 * The messages between nodes. Names in capitals are those of Bernstein, Hadzilacos & Goodman (1987, chapter
 * 7).
 */
export type CommitMessages = {
  /** VOTE-REQ. Returns the vote. */
  vote: { in: Transaction; out: Vote };
  /** COMMIT or ABORT. The reply follows when the decision is durable. */
  decide: { in: { readonly id: Key; readonly decision: Decision }; out: void };
  /** DECISION-REQ, from a participant that has voted yes and does not know the decision. */
  inquire: { in: Key; out: Decision | 'uncertain' };
};

/** Records a step of specification.ts. Call it when the step is durable, and before another node can learn of it. */
export type Trace = (action: 'RMPrepare' | 'RMCommit' | 'RMAbort' | 'TMCommit', id: Key) => void;

export type Vote = 'yes' | 'no';
export type Decision = 'commit' | 'abort';

/**
 * Stores `value` at every node, or at none. Each transaction has its own data item, with the transaction’s
 * id.
 */
export interface Transaction {
  readonly id: Key;
  readonly value: number;
  /** Which node votes no: its number in the order of names, starting with 1 (modulo the number of nodes). */
  readonly no: number | null;
}

/** `prepared`: the participant has voted yes and does not know the decision. */
export type State = 'unknown' | 'prepared' | Decision;

/** The operations of the workload `atomic-commit`. */
export type CommitOperations = {
  transact: { in: readonly [value: number, no: number | null]; out: Decision };
  outcome: { in: void; out: readonly [state: State, value: number | null] };
  settled: { in: void; out: readonly [state: State, value: number | null] };
};
