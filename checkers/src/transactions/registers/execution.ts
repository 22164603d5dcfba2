import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import { isRefusal, isRequirement, OPEN, READ, WRITE, type Transactions } from '../columns.ts';
import { estimatedPositions, sortByPosition } from '../estimated-order.ts';
import type { Budget } from '../../tools/budget.ts';

/** The number of executions per transaction after which the search gives up, and the minimum. */
const EFFORT = 60;
const MIN_EFFORT = 50_000;

/**
 * Searches for an order of register transactions by executing them on a store, and undoing some if none can be
 * executed. Finds an order of most histories of correct databases within a few steps per transaction, also if
 * written values repeat. It respects real time and sessions. If it gives up, that proves nothing.
 *
 * With `snapshot`, a transaction may read earlier than it writes, unless another one writes one of its keys in
 * between. It then reads at the last moment at which its reads are still correct. The result consists of moves as
 * in {@link replaySnapshots}.
 */
export function executionOrder(
  txns: Transactions,
  snapshot: boolean,
  budget: Budget,
): Int32Array | undefined {
  return new Execution(txns, snapshot, budget).run();
}

/** Executions and their opposite, so that they can be undone. */
interface Change {
  readonly transaction: number;
  /** Whether it only read. */
  readonly isStart: boolean;
  /** The replaced versions, and the positions at which they were written. */
  readonly replaced: readonly (readonly [key: number, version: number, writtenAt: number])[];
}

interface Choice {
  readonly depth: number;
  readonly transaction: number;
}

class Execution {
  readonly #txns: Transactions;
  readonly #snapshot: boolean;
  readonly #budget: Budget;
  readonly #call: Int32Array;
  readonly #return: Int32Array;
  /** The successful transactions, and those of unknown outcome, in order of call. */
  readonly #certain: Int32Array;
  readonly #optional: Int32Array;
  readonly #store: Int32Array;
  readonly #writtenAt: Int32Array;
  readonly #isDone: Uint8Array;
  /** The position at which each transaction has read. −1 if it has not. */
  readonly #startedAt: Int32Array;
  readonly #changes: Change[] = [];
  readonly #visited = new Set<number>();
  #remaining: number;
  /** The index of each transaction in `#certain`. All before `#first` are done. */
  readonly #rank: Int32Array;
  #first = 0;
  /** For each version, the number of reads by transactions that have not been executed. */
  readonly #readsLeft: Int32Array;
  /** Hashes of the executed transactions, and of the versions in the store that are still read. */
  #done = 0;
  #contents = 0;

  constructor(txns: Transactions, snapshot: boolean, budget: Budget) {
    this.#txns = txns;
    this.#snapshot = snapshot;
    this.#budget = budget;
    [this.#call, this.#return] = txns.timed ? [txns.call, txns.return] : estimatedIntervals(txns);
    this.#certain = sortByPosition(
      this.#call,
      txns.outcome.map((each) => (each === OK ? 1 : 0)),
    );
    this.#optional = sortByPosition(
      this.#call,
      txns.outcome.map((each) => (each === INFO ? 1 : 0)),
    );
    this.#store = new Int32Array(txns.keys.length).fill(-1);
    this.#writtenAt = new Int32Array(txns.keys.length).fill(-1);
    this.#isDone = new Uint8Array(txns.length);
    this.#startedAt = new Int32Array(txns.length).fill(-1);
    this.#remaining = this.#certain.length;
    this.#readsLeft = new Int32Array(txns.versions);
    for (const t of this.#certain) this.#countReads(t, 1);
    this.#rank = new Int32Array(txns.length);
    for (let i = 0; i < this.#certain.length; i++) this.#rank[this.#certain[i]] = i;
  }

  run(): Int32Array | undefined {
    const choices: Choice[] = [];
    const effort = Math.max(MIN_EFFORT, EFFORT * this.#txns.length);
    for (let steps = 0; steps < effort; steps++) {
      if (this.#remaining === 0) return this.#moves();
      const possible = this.#possible();
      const state = this.#done * 2 ** 21 + (this.#contents >>> 11);
      if (possible.length > 1 || choices.length > 0) {
        if (this.#visited.has(state)) possible.length = 0;
        else this.#visited.add(state);
      }
      for (const transaction of possible) choices.push({ depth: this.#changes.length, transaction });
      const choice = choices.pop();
      if (!choice) return undefined;
      while (this.#changes.length > choice.depth) this.#undo();
      this.#execute(choice.transaction);
    }
    return undefined;
  }

  /**
   * The transactions that can be executed now, the best one last. A single one if it changes nothing.
   */
  #possible(): number[] {
    const pending: number[] = [];
    let deadline = OPEN;
    while (this.#isDone[this.#certain[this.#first]] === 1) this.#first++;
    for (let i = this.#first; i < this.#certain.length; i++) {
      const t = this.#certain[i];
      if (this.#isDone[t]) continue;
      if (this.#call[t] > deadline) break;
      deadline = Math.min(deadline, this.#return[t]);
      pending.push(t);
    }
    const inTime = pending.filter((t) => this.#call[t] < deadline);
    const possible = inTime.filter((t) => this.#canExecute(t) && !this.#strands(t, inTime));
    const reader = possible.find((t) => !this.#writes(t));
    if (reader !== undefined) return [reader];
    const cost = new Map(possible.map((t) => [t, this.#cost(t, inTime)]));
    possible.sort(
      (a, b) => (cost.get(b) as number) - (cost.get(a) as number) || this.#return[b] - this.#return[a],
    );
    const optional: number[] = [];
    for (const t of this.#optional) {
      if (this.#call[t] >= deadline) break;
      if (!this.#isDone[t] && this.#canExecute(t) && this.#helps(t, inTime)) optional.push(t);
    }
    return [...optional, ...possible];
  }

  /** The number of pending transactions whose reads it would make wrong, minus those that it would make right. */
  #cost(t: number, pending: readonly number[]): number {
    const { start, kind, key, value } = this.#txns;
    let cost = 0;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (kind[m] !== WRITE) continue;
      for (const other of pending) {
        if (other === t || this.#startedAt[other] >= 0) continue;
        const read = this.#firstRead(other, key[m]);
        if (read < 0 || this.#store[key[m]] === value[m]) continue;
        if (value[read] === this.#store[key[m]]) cost++;
        else if (value[read] === value[m]) cost--;
      }
    }
    return cost;
  }

  /**
   * Whether a pending transaction reads a version that `t` would overwrite and that no other transaction can
   * restore in time.
   */
  #strands(t: number, pending: readonly number[]): boolean {
    if (this.#snapshot) return false;
    const { start, kind, key, value } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (kind[m] !== WRITE) continue;
      const k = key[m];
      const version = this.#store[k];
      if (version === value[m]) continue;
      for (const reader of pending) {
        const read = reader === t ? -1 : this.#firstRead(reader, k);
        if (read >= 0 && value[read] === version && !this.#isRestored(k, version, reader)) return true;
      }
    }
    return false;
  }

  /** Whether a transaction that has not been executed writes a version before a reader has to return. */
  #isRestored(k: number, version: number, reader: number): boolean {
    const { start, kind, key, value } = this.#txns;
    for (const [list, from] of [
      [this.#certain, this.#first],
      [this.#optional, 0],
    ] as const)
      for (let i = from; i < list.length; i++) {
        const t = list[i];
        if (this.#call[t] > this.#return[reader]) break;
        if (this.#isDone[t] || t === reader) continue;
        for (let m = start[t]; m < start[t + 1]; m++)
          if (kind[m] === WRITE && key[m] === k && value[m] === version) return true;
      }
    return false;
  }

  /** Whether a pending transaction reads a version that it writes and that is not in the store. */
  #helps(t: number, pending: readonly number[]): boolean {
    const { start, kind, key, value } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) {
      if (kind[m] !== WRITE || this.#store[key[m]] === value[m]) continue;
      for (const other of pending) {
        const read = this.#firstRead(other, key[m]);
        if (read >= 0 && value[read] === value[m]) return true;
      }
    }
    return false;
  }

  /** The read of a key before any write to it, or −1. */
  #firstRead(t: number, k: number): number {
    const { start, kind, key } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++)
      if (key[m] === k && (kind[m] === READ || kind[m] === WRITE)) return kind[m] === READ ? m : -1;
    return -1;
  }

  #writes(t: number): boolean {
    const { start, kind } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) if (kind[m] === WRITE) return true;
    return false;
  }

  #canExecute(t: number): boolean {
    const startedAt = this.#startedAt[t];
    return startedAt >= 0 ? !this.#isOverwrittenSince(t, startedAt) : this.#canRead(t);
  }

  #isOverwrittenSince(t: number, position: number): boolean {
    const { start, kind, key } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++)
      if (kind[m] === WRITE && this.#writtenAt[key[m]] >= position) return true;
    return false;
  }

  #canRead(t: number): boolean {
    const { start, kind, key, value, outcome } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) {
      const k = key[m];
      if (isRefusal(this.#txns, m) && this.#store[k] === value[m]) return false;
      if (outcome[t] === OK ? kind[m] !== READ : !isRequirement(this.#txns, m)) continue;
      if (this.#lastOwn(t, k, m) !== value[m]) return false;
    }
    return true;
  }

  /** The version of a key before a step of a transaction. */
  #lastOwn(t: number, k: number, before: number): number {
    const { start, kind, key, value } = this.#txns;
    for (let m = before - 1; m >= start[t]; m--) if (key[m] === k && kind[m] === WRITE) return value[m];
    return this.#store[k];
  }

  #execute(t: number): void {
    if (this.#snapshot) this.#startOthers(t);
    const { start, kind, key, value, outcome } = this.#txns;
    const replaced: [number, number, number][] = [];
    const position = this.#changes.length;
    for (let m = start[t]; m < start[t + 1]; m++) {
      this.#budget.step(1);
      if (kind[m] !== WRITE) continue;
      const k = key[m];
      replaced.push([k, this.#store[k], this.#writtenAt[k]]);
      this.#put(k, value[m]);
      this.#writtenAt[k] = position;
    }
    if (outcome[t] === OK) this.#countReads(t, -1);
    this.#isDone[t] = 1;
    this.#done ^= hash(t);
    if (outcome[t] === OK) this.#remaining--;
    this.#changes.push({ transaction: t, isStart: false, replaced });
  }

  /** Lets pending transactions read whose reads would become wrong, if they can still write afterwards. */
  #startOthers(t: number): void {
    const { start, kind, key, value } = this.#txns;
    const written = new Map<number, number>();
    for (let m = start[t]; m < start[t + 1]; m++) if (kind[m] === WRITE) written.set(key[m], value[m]);
    const isHarmed = (other: number): boolean => {
      let reads = false;
      for (let m = start[other]; m < start[other + 1]; m++) {
        const next = written.get(key[m]);
        if (next === undefined) continue;
        if (kind[m] === WRITE) return false;
        reads ||= kind[m] === READ && next !== value[m];
      }
      return reads;
    };
    let deadline = OPEN;
    for (let i = this.#first; i < this.#certain.length; i++) {
      const other = this.#certain[i];
      if (this.#isDone[other]) continue;
      if (this.#call[other] >= deadline) break;
      deadline = Math.min(deadline, this.#return[other]);
      if (other === t || this.#startedAt[other] >= 0 || !isHarmed(other) || !this.#canRead(other)) continue;
      this.#startedAt[other] = this.#changes.length;
      this.#done ^= hash(~other);
      this.#changes.push({ transaction: other, isStart: true, replaced: [] });
    }
  }

  #undo(): void {
    const { transaction, isStart, replaced } = this.#changes.pop() as Change;
    if (isStart) {
      this.#startedAt[transaction] = -1;
      this.#done ^= hash(~transaction);
      return;
    }
    for (const [k, version, writtenAt] of replaced.toReversed()) {
      this.#put(k, version);
      this.#writtenAt[k] = writtenAt;
    }
    this.#isDone[transaction] = 0;
    this.#done ^= hash(transaction);
    if (this.#txns.outcome[transaction] !== OK) return;
    this.#countReads(transaction, 1);
    this.#remaining++;
    this.#first = Math.min(this.#first, this.#rank[transaction]);
  }

  #put(k: number, version: number): void {
    this.#hashContents(k);
    this.#store[k] = version;
    this.#hashContents(k);
  }

  /** Adds the version of a key to the hash, or removes it. Versions that are not read any more are equal. */
  #hashContents(k: number): void {
    const version = this.#store[k];
    if (version < 0 || this.#readsLeft[version] > 0)
      this.#contents ^= hash(Math.imul(k + 1, 0x9e3779b1) ^ version);
  }

  #countReads(t: number, by: 1 | -1): void {
    const { start, kind, key, value } = this.#txns;
    for (let m = start[t]; m < start[t + 1]; m++) {
      const v = value[m];
      if (kind[m] !== READ || v < 0) continue;
      const k = key[m];
      if (this.#store[k] === v) this.#hashContents(k);
      this.#readsLeft[v] += by;
      if (this.#store[k] === v) this.#hashContents(k);
    }
  }

  #moves(): Int32Array {
    if (!this.#snapshot) return Int32Array.from(this.#changes, ({ transaction }) => transaction);
    return Int32Array.from(
      this.#changes.flatMap(({ transaction, isStart }) => {
        if (isStart) return [2 * transaction];
        const hasRead = this.#startedAt[transaction] >= 0;
        return hasRead ? [2 * transaction + 1] : [2 * transaction, 2 * transaction + 1];
      }),
    );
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
