import { INFO, OK } from '../history/outcome-codes.ts';
import { Budget } from '../tools/budget.ts';
import { grouped, indexesBy, type Groups } from '../tools/groups.ts';
import {
  INITIAL,
  isRefusal,
  isRequirement,
  READ,
  UNREAD,
  WRITE,
  type Transactions,
} from '../transactions/columns.ts';
import { previousInSession } from '../transactions/graph/order-edges.ts';
import { writersOf } from '../transactions/writers.ts';

/** An estimate of the memory that the arrays of {@link greedyOrder} take. */
const BYTES_PER_OPERATION = 80;

/**
 * Tries to prove a history of registers sequentially consistent without any search. Returns the transactions in a legal
 * order, or `undefined`, which proves nothing. It applies only to reads, writes and compare-and-sets with unique values,
 * and takes O(n log n) time.
 *
 * Most stores apply the writes to a key in real-time order, however stale their reads are. This function therefore
 * fixes the order of each key's values first, as the zones of Gibbons and Korach (1997) would. It then executes every
 * operation as soon as its session allows it and its result is correct, but never overwrites a value that still has
 * readers, or that a rejected compare-and-set needs. A stale read thus moves back in time, and takes the earlier
 * operations of its session with it.
 */
export function greedyOrder(txns: Transactions, budget: Budget = new Budget()): Int32Array | undefined {
  const accesses =
    txns.timed && !budget.isExceeded(BYTES_PER_OPERATION * txns.length) ? accessesOf(txns) : undefined;
  if (!accesses) return undefined;
  const { length, start, key, versions } = txns;
  const { reads, refuses, writes, isExecuted } = accesses;
  const values = versions + txns.keys.length;
  const [readers, refusers] = [indexesBy(reads, values), indexesBy(refuses, values)];
  const overwriter = overwritersOf(txns, accesses, readers);
  const previous = previousInSession(txns, isExecuted);
  const followers = indexesBy(previous, length);

  const current = Int32Array.from(txns.keys, (_, k) => versions + k);
  /** For each value, how many of its readers have not been executed. */
  const unread = new Int32Array(values);
  for (let value = 0; value < values; value++)
    unread[value] = readers.start[value + 1] - readers.start[value];
  const isDone = new Uint8Array(length);
  const earliestRejection = earliestRejections(txns, refusers.members, isDone);
  const isReady = (t: number): boolean => {
    if (isDone[t] === 1 || (previous[t] >= 0 && isDone[previous[t]] === 0)) return false;
    const value = current[key[start[t]]];
    if (refuses[t] === value || (reads[t] >= 0 && reads[t] !== value)) return false;
    if (writes[t] < 0) return true;
    // No model lets a write from the future explain a rejected compare-and-set, so the write waits for it.
    if (txns.call[t] > earliestRejection(key[start[t]])) return false;
    return overwriter[value] === t && unread[value] === (reads[t] < 0 ? 0 : 1);
  };

  /** The transactions that may have become ready. Each one is added a bounded number of times. */
  const candidates: number[] = [];
  const consider = ({ start: first, members }: Groups, group: number): void => {
    for (let i = first[group]; i < first[group + 1]; i++) candidates.push(members[i]);
  };
  let total = 0;
  for (let t = 0; t < length; t++) {
    total += isExecuted[t];
    if (isExecuted[t] === 1 && previous[t] < 0) candidates.push(t);
  }
  const order = new Int32Array(total);
  let done = 0;
  for (let i = 0; i < candidates.length; i++) {
    if (budget.isExceeded()) return undefined;
    const t = candidates[i];
    if (!isReady(t)) continue;
    isDone[t] = 1;
    order[done++] = t;
    consider(followers, t);
    const k = key[start[t]];
    if (reads[t] >= 0) unread[reads[t]]--;
    if (writes[t] >= 0) {
      consider(refusers, current[k]);
      consider(readers, (current[k] = writes[t]));
    }
    if (unread[current[k]] <= 1 && overwriter[current[k]] >= 0) candidates.push(overwriter[current[k]]);
  }
  return done === total ? order : undefined;
}

/**
 * Returns a function that gives, for a key, the earliest return among its `rejected` compare-and-sets that are not done,
 * or infinity if all are done. All calls of the function together take linear time.
 */
function earliestRejections(
  { keys, key, start, return: returned }: Transactions,
  rejected: Int32Array,
  isDone: Uint8Array,
): (key: number) => number {
  const inOrder = rejected.toSorted((a, b) => returned[a] - returned[b]);
  const { start: first, members } = grouped(keys.length, (add) => {
    for (const t of inOrder) add(key[start[t]], t);
  });
  const next = first.slice();
  return (k) => {
    while (next[k] < first[k + 1] && isDone[members[next[k]]] === 1) next[k]++;
    return next[k] < first[k + 1] ? returned[members[next[k]]] : Infinity;
  };
}

/**
 * The value that each transaction must find, must not find, and writes, or −1 if there is none. A value is a version,
 * or `versions + k` for the initial value of key `k`.
 */
interface Accesses {
  readonly reads: Int32Array;
  readonly refuses: Int32Array;
  readonly writes: Int32Array;
  /** Whether each transaction is part of the order, because it succeeded or because its write was read. */
  readonly isExecuted: Uint8Array;
}

/** Returns `undefined` if nothing was read, if a value was written twice, or if an operation has another form. */
function accessesOf(txns: Transactions): Accesses | undefined {
  const { length, start, kind, key, value, outcome, versions } = txns;
  if (txns.versionValue.includes(null) || writersOf(txns).ambiguities > 0) return undefined;
  const [reads, refuses, writes] = [0, 1, 2].map(() => new Int32Array(length).fill(-1));
  const isExecuted = new Uint8Array(length);
  const isRead = new Uint8Array(versions + txns.keys.length);
  for (let t = 0; t < length; t++) {
    const first = start[t];
    const last = start[t + 1] - 1;
    const isSwap =
      last === first + 1 && kind[first] !== WRITE && kind[last] === WRITE && key[first] === key[last];
    if (last !== first && !isSwap) return undefined;
    if (kind[first] !== READ && kind[first] !== WRITE && kind[first] !== UNREAD) return undefined;
    if (outcome[t] !== OK) continue;
    isExecuted[t] = 1;
    if (kind[first] === READ) isRead[value[first] === INITIAL ? versions + key[first] : value[first]] = 1;
  }
  if (!isRead.includes(1)) return undefined;
  for (let t = 0; t < length; t++) {
    const first = start[t];
    const last = start[t + 1] - 1;
    if (outcome[t] === INFO && kind[last] === WRITE && isRead[value[last]] === 1) isExecuted[t] = 1;
    if (isExecuted[t] === 0) continue;
    const found = value[first] === INITIAL ? versions + key[first] : value[first];
    if (kind[first] === READ || isRequirement(txns, first)) reads[t] = found;
    else if (isRefusal(txns, first)) refuses[t] = found;
    if (kind[last] === WRITE) writes[t] = value[last];
  }
  return { reads, refuses, writes, isExecuted };
}

/**
 * Chooses the order of each key's values, and returns for each value the transaction that overwrites it, or −1.
 *
 * A compare-and-set follows the value that it expected, so values form chains. A chain is placed where the zone of
 * its first value begins, which is the earlier of the first return and the last call among the write and its readers.
 */
function overwritersOf(txns: Transactions, { reads, writes }: Accesses, readers: Groups): Int32Array {
  const { length, call, return: returned, versions, versionKey } = txns;
  const overwriter = new Int32Array(versions + txns.keys.length).fill(-1);
  for (let t = 0; t < length; t++) if (writes[t] >= 0 && reads[t] >= 0) overwriter[reads[t]] = t;
  const endOfChain = (first: number): number => {
    let value = first;
    while (overwriter[value] >= 0) value = writes[overwriter[value]];
    return value;
  };
  const chains: number[] = [];
  const begin = new Int32Array(length);
  for (let t = 0; t < length; t++) {
    if (writes[t] < 0 || reads[t] >= 0) continue;
    let firstReturn = returned[t];
    let lastCall = call[t];
    for (let i = readers.start[writes[t]]; i < readers.start[writes[t] + 1]; i++) {
      firstReturn = Math.min(firstReturn, returned[readers.members[i]]);
      lastCall = Math.max(lastCall, call[readers.members[i]]);
    }
    begin[t] = Math.min(firstReturn, lastCall);
    chains.push(t);
  }
  const last = Int32Array.from(txns.keys, (_, k) => endOfChain(versions + k));
  for (const t of chains.toSorted((a, b) => begin[a] - begin[b])) {
    const k = versionKey[writes[t]];
    overwriter[last[k]] = t;
    last[k] = endOfChain(writes[t]);
  }
  return overwriter;
}
