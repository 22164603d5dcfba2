import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import type { Budget } from '../../tools/budget.ts';
import { grouped, type Groups } from '../../tools/groups.ts';
import { INITIAL, isRefusal, isRequirement, OPEN, READ, WRITE, type Transactions } from '../columns.ts';
import { estimatedPositions, sortByPosition } from '../estimated-order.ts';

/** The search gives up after this many executions per transaction, in addition to its patience. */
const EFFORT = 60;

/**
 * Searches for an order of register transactions by executing them on a store, and undoing some if none can be
 * executed. Finds an order of most histories of correct databases within a few steps per transaction, also if
 * written values repeat. It respects real time and sessions. If it gives up, that proves nothing.
 *
 * With `snapshot`, a transaction may read earlier than it writes, unless another one writes one of its keys in
 * between. It then reads at the last moment at which its reads are still correct. The result consists of moves as
 * in {@link replaySnapshots}.
 *
 * A wrong choice is usually noticed at once, because no value is overwritten that a later transaction reads and that no other write can
 * restore in time. States that have led nowhere are remembered, as in G. Lowe, "Testing for linearizability", 2017.
 *
 * @param patience after how many executions without a longer order it gives up
 */
export function executionOrder(
  txns: Transactions,
  snapshot: boolean,
  budget: Budget,
  patience = 50_000,
): Int32Array | undefined {
  return new Execution(txns, snapshot, budget).run(patience);
}

/** What the transactions of a history read and write. Each pair of a key and a content has a number, here called a value. */
class Accesses {
  /** The key of each value. The first values are the initial ones, in the order of the keys. */
  readonly keyOf: Int32Array;
  /** For each transaction, the values that it must find in the store. `~value` is one that it must not find. */
  readonly reads: Groups;
  /** For each transaction, the last value that it writes to each key. */
  readonly writes: Groups;
  /** Whether no successful transaction contradicts its own writes. */
  isConsistent = true;
  readonly hasRefusals: boolean;

  constructor(txns: Transactions) {
    const { length, start, kind, key, value, outcome, keys } = txns;
    this.keyOf = new Int32Array(keys.length + txns.versions);
    for (let k = 0; k < keys.length; k++) this.keyOf[k] = k;
    this.keyOf.set(txns.versionKey.subarray(0, txns.versions), keys.length);
    const valueAt = (m: number): number => (value[m] === INITIAL ? key[m] : keys.length + value[m]);
    const [reads, writes] = [emptyGroups(txns), emptyGroups(txns)];
    /** For each key, where its latest write is in `writes`. */
    const written = new Int32Array(keys.length).fill(-1);
    for (let t = 0, r = 0, w = 0; t < length; t++) {
      for (let m = start[t]; m < start[t + 1] && outcome[t] !== FAIL; m++) {
        const isOwn = written[key[m]] >= writes.start[t];
        if (kind[m] === WRITE) {
          if (!isOwn) written[key[m]] = w++;
          writes.members[written[key[m]]] = valueAt(m);
        } else if (isRefusal(txns, m)) reads.members[r++] = ~valueAt(m);
        else if (outcome[t] === OK ? kind[m] === READ : isRequirement(txns, m)) {
          if (!isOwn) reads.members[r++] = valueAt(m);
          else if (writes.members[written[key[m]]] !== valueAt(m)) this.isConsistent = false;
        }
      }
      reads.start[t + 1] = r;
      writes.start[t + 1] = w;
    }
    this.reads = reads;
    this.writes = writes;
    this.hasRefusals = reads.members.some((v) => v < 0);
  }

  /** For each value, those of these transactions that read or write it, in the given order. */
  byValue(access: 'reads' | 'writes', transactions: Int32Array): Groups {
    const { start, members } = this[access];
    return grouped(this.keyOf.length, (add) => {
      for (let i = 0; i < transactions.length; i++)
        for (let t = transactions[i], j = start[t]; j < start[t + 1]; j++)
          if (members[j] >= 0) add(members[j], t);
    });
  }
}

const emptyGroups = ({ length, kind }: Transactions): Groups => ({
  start: new Int32Array(length + 1),
  members: new Int32Array(kind.length),
});

/** A state of the search, with the transactions that are still to be tried in it. */
interface State {
  /** The required transactions that are not executed, although real time allows it, by their due times. */
  readonly pending: readonly number[];
  /** How many of the required transactions real time has allowed so far. */
  readonly admitted: number;
  /** The lengths of the trail and of the order. */
  readonly trailLength: number;
  readonly executed: number;
  /** Hashes of the executed transactions, and of the whole state. */
  readonly doneHash: number;
  readonly hash: number;
  /** The best one is last. */
  readonly choices: number[];
}

/** The moment of a transaction that has no valid snapshot. */
const NONE = -1;
/** That of one that can read the store as it is. */
const NOW = -2;

class Execution {
  readonly #snapshot: boolean;
  readonly #budget: Budget;
  readonly #call: Int32Array;
  readonly #return: Int32Array;
  readonly #accesses: Accesses;
  /** 1 for the successful transactions, and for those of unknown outcome without which a read has no source. */
  readonly #isRequired: Uint8Array;
  /** Those in order of call. */
  readonly #required: Int32Array;
  /** For each value, its successful readers in order of return, and all its writers in order of call. */
  readonly #readers: Groups;
  readonly #writers: Groups;
  readonly #hasOptional: boolean;

  // These arrays are changed only by `#set`, so that the changes can be undone.
  /** The value of each key. */
  readonly #store: Int32Array;
  readonly #isDone: Int32Array;
  /** For each pending or executed transaction: how many others were executed when it read, {@link NOW} or {@link NONE}. */
  readonly #readAt: Int32Array;
  /** For each value, the position in `#readers` and in `#writers` before which all are executed. */
  readonly #firstReader: Int32Array;
  readonly #firstWriter: Int32Array;
  /** Its only element is a hash of the values in the store that are still to be read. */
  readonly #storeHash = new Int32Array(1);
  /** The changed arrays, and the index and the old element of each. */
  readonly #trail: Int32Array[] = [];
  readonly #old: number[] = [];

  readonly #order: number[] = [];
  /** The hashes of the states that lead nowhere. */
  readonly #deadEnds = new Set<number>();

  constructor(txns: Transactions, snapshot: boolean, budget: Budget) {
    const { length, outcome } = txns;
    this.#snapshot = snapshot;
    this.#budget = budget;
    const [call, returned] = txns.timed ? [txns.call, txns.return] : estimatedIntervals(txns);
    this.#call = call;
    this.#return = outcome.includes(INFO)
      ? returned.map((position, t) => (outcome[t] === OK ? position : OPEN))
      : returned;
    const accesses = (this.#accesses = new Accesses(txns));
    const isRequired = (this.#isRequired = outcome.map((each) => Number(each === OK)));
    const readers = (this.#readers = accesses.byValue('reads', sortByPosition(returned, isRequired)));
    const all = sortByPosition(call, new Uint8Array(length).fill(1));
    const writers = (this.#writers = accesses.byValue('writes', all));
    for (let v = txns.keys.length; v < accesses.keyOf.length; v++)
      if (writers.start[v + 1] - writers.start[v] === 1 && readers.start[v] < readers.start[v + 1])
        isRequired[writers.members[writers.start[v]]] = 1;
    this.#required = all.filter((t) => isRequired[t] === 1);
    this.#hasOptional = outcome.includes(INFO);
    this.#store = accesses.keyOf.slice(0, txns.keys.length);
    this.#isDone = new Int32Array(length);
    this.#readAt = new Int32Array(length).fill(NONE);
    this.#firstReader = readers.start.slice();
    this.#firstWriter = writers.start.slice();
  }

  run(patience: number): Int32Array | undefined {
    const first = this.#accesses.isConsistent ? this.#stateAfter(undefined, -1) : undefined;
    const path = first ? [first] : [];
    const effort = patience + EFFORT * this.#call.length;
    for (let steps = 0, longest = 0, limit = patience; steps < limit && path.length > 0;) {
      if (path.length > longest) [longest, limit] = [path.length, Math.min(effort, steps + patience)];
      const state = path[path.length - 1];
      if (state.pending.length === 0 && state.admitted === this.#required.length) return this.#moves();
      const t = state.choices.pop();
      if (t === undefined) {
        this.#deadEnds.add(state.hash);
        path.pop();
        continue;
      }
      steps++;
      this.#budget.step(state.pending.length);
      this.#restore(state);
      this.#execute(t);
      const next = this.#stateAfter(state, t);
      if (next && !this.#deadEnds.has(next.hash)) path.push(next);
    }
    return undefined;
  }

  #set(array: Int32Array, index: number, element: number): void {
    this.#trail.push(array);
    this.#old.push(index, array[index]);
    array[index] = element;
  }

  #restore({ trailLength, executed }: State): void {
    while (this.#trail.length > trailLength) {
      const element = this.#old.pop() as number;
      (this.#trail.pop() as Int32Array)[this.#old.pop() as number] = element;
    }
    while (this.#order.length > executed) this.#order.pop();
  }

  #execute(t: number): void {
    const { reads, writes, keyOf } = this.#accesses;
    if (this.#readAt[t] < 0) this.#set(this.#readAt, t, this.#order.length);
    this.#order.push(t);
    this.#set(this.#isDone, t, 1);
    let storeHash = this.#storeHash[0];
    for (let i = reads.start[t]; i < reads.start[t + 1]; i++) {
      const v = reads.members[i];
      if (v < 0) continue;
      const before = this.#hashOf(v);
      this.#skipDone(this.#readers, this.#firstReader, v);
      if (this.#store[keyOf[v]] === v) storeHash ^= before ^ this.#hashOf(v);
    }
    for (let i = writes.start[t]; i < writes.start[t + 1]; i++) {
      const v = writes.members[i];
      storeHash ^= this.#hashOf(this.#store[keyOf[v]]) ^ this.#hashOf(v);
      this.#set(this.#store, keyOf[v], v);
      this.#skipDone(this.#writers, this.#firstWriter, v);
    }
    this.#set(this.#storeHash, 0, storeHash);
  }

  #skipDone({ start, members }: Groups, first: Int32Array, v: number): void {
    let i = first[v];
    while (i < start[v + 1] && this.#isDone[members[i]] === 1) i++;
    if (i > first[v]) this.#set(first, v, i);
  }

  /** Values that are not read any more are equal. */
  #hashOf(v: number): number {
    return this.#isStillRead(v) ? hash(v) : 0;
  }

  #isStillRead(v: number): boolean {
    return this.#firstReader[v] < this.#readers.start[v + 1];
  }

  /** The state after `last` has been executed in `before`, or the first one. Undefined if a read has become impossible. */
  #stateAfter(before: State | undefined, last: number): State | undefined {
    const pending: number[] = [];
    let deadline = OPEN;
    for (const t of before?.pending ?? pending)
      if (t !== last) {
        pending.push(t);
        deadline = Math.min(deadline, this.#return[t]);
      }
    let admitted = before?.admitted ?? 0;
    while (admitted < this.#required.length && this.#call[this.#required[admitted]] < deadline) {
      const t = this.#required[admitted++];
      deadline = Math.min(deadline, this.#return[t]);
      let i = pending.length;
      for (; i > 0 && this.#dueOf(pending[i - 1]) > this.#dueOf(t); i--) pending[i] = pending[i - 1];
      pending[i] = t;
    }

    const doneHash = before ? before.doneHash ^ hash(last) : 0;
    let restHash = this.#storeHash[0];
    for (const t of pending) {
      const readAt = this.#momentOf(t, last);
      if (readAt === NONE && !this.#canReadLater(t)) return undefined;
      if (readAt !== this.#readAt[t]) this.#set(this.#readAt, t, readAt);
      if (readAt >= 0) restHash ^= hash(~t);
    }
    return {
      pending,
      admitted,
      trailLength: this.#trail.length,
      executed: this.#order.length,
      doneHash,
      hash: doneHash * 2 ** 21 + (restHash >>> 11),
      choices: this.#choicesAmong(pending, deadline),
    };
  }

  /** The latest moment at which a pending transaction can have read, after `last` has been executed. */
  #momentOf(t: number, last: number): number {
    if (this.#canRead(t)) return NOW;
    const readAt = this.#readAt[t];
    if (readAt === NONE || !this.#snapshot || this.#writeSameKey(t, last)) return NONE;
    return readAt === NOW ? this.#order.length - 1 : readAt;
  }

  /** A transaction of unknown outcome has usually taken effect soon after its call. */
  #dueOf(t: number): number {
    return this.#return[t] === OPEN ? this.#call[t] : this.#return[t];
  }

  /** The transactions that can be executed now, the best one last. A single one if nothing can notice its writes. */
  #choicesAmong(pending: readonly number[], deadline: number): number[] {
    for (const t of pending) if (this.#readAt[t] !== NONE && this.#isUnnoticed(t, pending)) return [t];
    const choices = this.#hasOptional ? this.#optionalSources(pending, deadline) : [];
    for (let i = pending.length - 1; i >= 0; i--) {
      const t = pending[i];
      if (this.#readAt[t] !== NONE && !this.#losesValue(t, pending, deadline)) choices.push(t);
    }
    return choices;
  }

  /** Whether no remaining transaction reads what `t` writes or overwrites, and none loses its snapshot by it. */
  #isUnnoticed(t: number, pending: readonly number[]): boolean {
    const { writes, keyOf, hasRefusals } = this.#accesses;
    if (writes.start[t] === writes.start[t + 1]) return true;
    for (let i = writes.start[t]; i < writes.start[t + 1]; i++) {
      const v = writes.members[i];
      if (hasRefusals || this.#isStillRead(v) || this.#isStillRead(this.#store[keyOf[v]])) return false;
    }
    return !pending.some((other) => other !== t && this.#readAt[other] >= 0 && this.#writeSameKey(t, other));
  }

  /** The transactions of unknown outcome that write a value for which a pending one waits. */
  #optionalSources(pending: readonly number[], deadline: number): number[] {
    const { reads, keyOf } = this.#accesses;
    const { start, members } = this.#writers;
    const sources: number[] = [];
    for (const t of pending)
      for (let i = reads.start[t]; i < reads.start[t + 1] && this.#readAt[t] === NONE; i++) {
        const v = reads.members[i];
        if (v < 0 || this.#store[keyOf[v]] === v) continue;
        for (let j = this.#firstWriter[v]; j < start[v + 1] && this.#call[members[j]] < deadline; j++) {
          const source = members[j];
          if (this.#isRequired[source] || this.#isDone[source] || sources.includes(source)) continue;
          if (this.#canRead(source)) sources.push(source);
        }
      }
    return sources;
  }

  /**
   * Whether executing `t` now leaves a read that has not been called without its value. Either `t` overwrites that value, or `t`
   * writes it, and a pending transaction must overwrite it before the read.
   */
  #losesValue(t: number, pending: readonly number[], deadline: number): boolean {
    const { writes, keyOf } = this.#accesses;
    for (let i = writes.start[t]; i < writes.start[t + 1]; i++) {
      const v = writes.members[i];
      const current = this.#store[keyOf[v]];
      if (current !== v && this.#neededUntil(current, t) >= deadline) return true;
      const until = this.#neededUntil(v, t);
      if (until < deadline) continue;
      for (const other of pending)
        if (other !== t && this.#return[other] < until && this.#writeTo(other, keyOf[v]) >= 0) return true;
    }
    return false;
  }

  /** The last call of a remaining reader of a value that returns before any writer of it other than `t` is called, or −1. */
  #neededUntil(v: number, t: number): number {
    const { start, members } = this.#readers;
    const restored = this.#nextWrite(v, t);
    let until = -1;
    for (let i = this.#firstReader[v]; i < start[v + 1] && this.#return[members[i]] < restored; i++)
      if (members[i] !== t && this.#isDone[members[i]] === 0) until = Math.max(until, this.#call[members[i]]);
    return until;
  }

  /** The first call of a remaining writer of a value other than `t`, or {@link OPEN}. */
  #nextWrite(v: number, t: number): number {
    const { start, members } = this.#writers;
    for (let i = this.#firstWriter[v]; i < start[v + 1]; i++)
      if (members[i] !== t && this.#isDone[members[i]] === 0) return this.#call[members[i]];
    return OPEN;
  }

  #canRead(t: number): boolean {
    const { reads, keyOf } = this.#accesses;
    for (let i = reads.start[t]; i < reads.start[t + 1]; i++) {
      const v = reads.members[i];
      if (v < 0 ? this.#store[keyOf[~v]] === ~v : this.#store[keyOf[v]] !== v) return false;
    }
    return true;
  }

  /** Whether each value that it reads is in the store, or can be written before it returns. */
  #canReadLater(t: number): boolean {
    const { reads, keyOf } = this.#accesses;
    for (let i = reads.start[t]; i < reads.start[t + 1]; i++) {
      const v = reads.members[i];
      if (v >= 0 && this.#store[keyOf[v]] !== v && this.#nextWrite(v, t) >= this.#return[t]) return false;
    }
    return true;
  }

  /** The value that a transaction writes to a key, or −1. */
  #writeTo(t: number, k: number): number {
    const { writes, keyOf } = this.#accesses;
    for (let i = writes.start[t]; i < writes.start[t + 1]; i++)
      if (keyOf[writes.members[i]] === k) return writes.members[i];
    return -1;
  }

  #writeSameKey(t: number, other: number): boolean {
    const { writes, keyOf } = this.#accesses;
    for (let i = writes.start[t]; i < writes.start[t + 1]; i++)
      if (this.#writeTo(other, keyOf[writes.members[i]]) >= 0) return true;
    return false;
  }

  #moves(): Int32Array {
    const order = this.#order;
    if (!this.#snapshot) return Int32Array.from(order);
    return grouped(order.length, (add) => {
      for (const t of order) add(this.#readAt[t], 2 * t);
      for (let i = 0; i < order.length; i++) add(i, 2 * order[i] + 1);
    }).members;
  }
}

function hash(number: number): number {
  let mixed = Math.imul((number ^ (number >>> 16)) + 0x9e3779b1, 0x45d9f3b);
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x45d9f3b);
  return mixed ^ (mixed >>> 16);
}

/**
 * Intervals for transactions without times: around their estimated positions, and disjoint within a session.
 */
function estimatedIntervals(txns: Transactions): [Int32Array, Int32Array] {
  const width = 8 * txns.processes.length;
  const middle = estimatedPositions(txns).map((position) => 2 * position + width);
  const call = middle.map((position) => position - width);
  const returned = middle.map((position) => position + width);
  const last = new Int32Array(txns.processes.length).fill(-1);
  for (let t = 0; t < txns.length; t++) {
    if (txns.outcome[t] === FAIL) continue;
    const session = txns.process[t];
    const before = last[session];
    if (before >= 0) {
      const border = (middle[before] + middle[t]) >> 1;
      returned[before] = Math.min(returned[before], border);
      call[t] = Math.max(call[t], border);
    }
    last[session] = t;
  }
  return [call, returned];
}
