import type { Key } from '../history.ts';
import { firstWhere } from '../tools/binary-search.ts';

/**
 * # Transactions as columns
 *
 * A transaction is a list of micro-operations on keys. A million of them would take gigabytes as objects, so
 * they are stored in a dozen typed arrays. Keys, values and sessions are numbered, so that checkers compare
 * small integers:
 *
 * ```
 * transaction t    process[t] outcome[t] call[t] return[t]      its micro-operations are start[t] … start[t+1]−1
 * micro-op m       kind[m] key[m] value[m] size[m]
 * version v        versionKey[v] versionValue[v]                 one (key, value) that was written or read
 * ```
 *
 * Because versions are numbered while loading, finding the transaction that wrote 17 to x is one array
 * access.
 */
export interface Transactions {
  readonly length: number;
  /** The session (single-threaded client) of each transaction, numbered from 0 without gaps. */
  readonly process: Int32Array;
  readonly processes: readonly number[];
  /** 0 `ok`, 1 `fail`, 2 `info`. */
  readonly outcome: Uint8Array;
  /** Positions in the order of events, below `4 · length`. `return` is {@link OPEN} if unknown. */
  readonly call: Int32Array;
  readonly return: Int32Array;
  /** Whether `call` and `return` were recorded. If not, there is no real-time order. */
  readonly timed: boolean;
  /** The transaction's id in the original history. */
  readonly operation: Int32Array;
  /**
   * The call time of each operation of the original history, by id, in nanoseconds since the start of the
   * run.
   */
  readonly callTime?: Float64Array;
  /** The node that answered each operation of the original history, by id. See {@link nodeOf}. */
  readonly node?: Int32Array;
  /** A number for each operation, by id. Those with the same were answered by one node, and it was not seen to lose a write between them. */
  readonly periodOf?: (operation: number) => number;
  /** For explanations, if lists are checked as registers: what each of these keys stands for. */
  readonly listParts?: ReadonlyMap<Key, ListPart>;
  /** For explanations, if refused compare-and-sets are checked as reads: the expected value of each, by operation. */
  readonly refusals?: ReadonlyMap<number, string>;
  readonly start: Int32Array;
  readonly kind: Uint8Array;
  readonly key: Int32Array;
  readonly keys: readonly Key[];
  /**
   * The version read or written, {@link INITIAL} for a read of the initial value. For a list read, the start
   * of its elements in `elements`.
   */
  readonly value: Int32Array;
  /**
   * The number of elements that a list read returned. 1 for an {@link UNREAD} that requires `value`: the transaction can
   * have taken effect only if it found this version, as a compare-and-set of unknown outcome. 2 for one that found any other version, as a
   * refused compare-and-set.
   */
  readonly size: Int32Array;
  /**
   * The elements of all lists that were read, as versions. Reads that are prefixes of one another share their
   * elements.
   */
  readonly elements: Int32Array;
  readonly versions: number;
  readonly versionKey: Int32Array;
  readonly versionValue: readonly unknown[];
}

/** An element of a list, or two of which the second follows the first. */
export interface ListPart {
  readonly list: Key;
  readonly elements: readonly string[];
  /** Whether it is an element of a set instead, which may also be removed. */
  readonly isSet?: boolean;
}

/** A register read that returned one value. */
export const READ = 0;
/** A register write. */
export const WRITE = 1;
/** Appends one element to a list. */
export const APPEND = 2;
/** A read that returned a whole list. */
export const LIST = 3;
/** A read of unknown result. It refutes nothing, but an order must meet its requirement, see {@link Transactions.size}. */
export const UNREAD = 4;

/** The initial version of every register. */
export const INITIAL = -1;
/** The return position of a transaction that never returned. */
export const OPEN: number = 2 ** 31 - 1;

/** Whether a step is a read of unknown result that must have found a certain value. */
export const isRequirement = ({ kind, size }: Transactions, m: number): boolean =>
  kind[m] === UNREAD && size[m] === 1;

/** Whether a step is a read of unknown result that did not find a certain value. */
export const isRefusal = ({ kind, size }: Transactions, m: number): boolean =>
  kind[m] === UNREAD && size[m] === 2;

/**
 * Whether the calls of a history have times. Only then is the order of its events taken for that of real time, in the models that do
 * not need it otherwise. A file without times may list the operations of one client after those of another.
 */
export function hasClock({ callTime = [] }: { readonly callTime?: ArrayLike<number> }): boolean {
  return Number.isFinite(callTime[0]) && callTime[callTime.length - 1] > callTime[0];
}

/** The number of the node that answered a transaction, or −1 if that was not recorded. */
export const nodeOf = ({ node, operation }: Transactions, t: number): number => node?.[operation[t]] ?? -1;

/** The transaction that contains a micro-operation. Binary search. */
export function transactionOf({ start, length }: Transactions, m: number): number {
  return firstWhere(1, length, (t) => start[t] > m) - 1;
}
