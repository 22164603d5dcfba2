import { OK } from '../history/outcome-codes.ts';
import { INITIAL, nodeOf } from '../transactions/columns.ts';
import type { Alternative } from './choices.ts';
import { horizonsOf } from './horizon.ts';
import type { Guesser } from './likely-sources.ts';
import { UNDECIDED, type OpenReads } from './open-reads.ts';

/**
 * Guesses which write a read saw, for stores that accept writes on several nodes. It prefers the writes that require
 * the reader to have learned the least.
 *
 * The best candidates are writes in the reader's causal past that no other write in that past has overwritten. The
 * other writes are ranked by how many of their causal predecessors would be new to the reader. Operations that the
 * reader's node had already completed count as part of its past. The time for a guess is linear in how far back the
 * overwritten writes lie.
 */
export const byCausalPast: Guesser = (open, sources) => {
  const past = new Past(open, sources);
  return (read) => past.guess(read);
};

/**
 * Limits on the work of guessing which write a read saw, for writes outside the read's causal past. Only the
 * `MOST_COMPARED` oldest and the `MOST_COMPARED` newest are considered, and at most `MOST_COUNTED` causal predecessors
 * are counted for each.
 */
const MOST_COMPARED = 6;
const MOST_COUNTED = 400;
/**
 * The penalty for guessing that a read saw an older write when a newer write is in the read's causal past. Such a guess
 * is unlikely to be right, because the newer write usually wins.
 */
const OF_OLDER = MOST_COUNTED / 2;

/**
 * The states of a transaction in a read's causal past. It is `REPLACED` if a write of the key causally follows it
 * within that past, `PASSED` if only a read of the key does, and `KNOWN` otherwise.
 */
const KNOWN = 0;
const PASSED = 1;
const REPLACED = 2;

/** Explores the causal past of a read, by walking backward through the transactions in order of invocation. */
class Past {
  readonly #open: OpenReads;
  readonly #sources: Int32Array;
  readonly #place: Int32Array;
  readonly #atNode: Int32Array;
  readonly #horizonOf: (t: number) => number;
  /**
   * For each transaction, `#zero` plus its state (`KNOWN`, `PASSED` or `REPLACED`). `#zero` increases with every read
   * that is examined, so smaller entries are simply stale, and the array never needs clearing.
   */
  readonly #mark: Int32Array;
  #zero = 0;
  /**
   * The progress of the backward walk through the transactions. `#next` is the index of the next one to visit.
   * `#pending` counts the unvisited transactions that are known to be in the read's causal past and are not `REPLACED`.
   */
  #next = 0;
  #pending = 0;
  /**
   * The causal past of the current read may contain other reads of the same key. This set holds the writes that were
   * seen by the most recent of those reads.
   */
  readonly #returned = new Set<number>();

  constructor(open: OpenReads, sources: Int32Array) {
    this.#open = open;
    this.#sources = sources;
    this.#place = new Int32Array(open.order.length);
    open.order.forEach((t, i) => (this.#place[t] = i));
    this.#atNode = previousAtNode(open);
    this.#horizonOf = horizonsOf(open, this.#place);
    this.#mark = new Int32Array(open.order.length);
  }

  guess(read: number): Alternative[] {
    const open = this.#open;
    const [reader, key] = [open.transactionOf[read], open.txns.key[read]];
    this.#begin(read);
    const alternatives: Alternative[] = [];
    const unknown: number[] = [];
    const older = new Set<number>();
    const horizon = this.#place[reader] - this.#horizonOf(reader);
    let knowsWrite = false;
    for (const source of open.writesBefore(read)) {
      const writer = open.transactionOf[source];
      const isOld = this.#place[writer] < horizon;
      if (isOld && open.txns.outcome[writer] !== OK) {
        if (open.explains(source, read)) alternatives.push({ source, cost: 1 });
        continue;
      }
      if (!isOld) this.#walkTo(writer, key);
      const state = isOld ? KNOWN : this.#mark[writer] - this.#zero;
      if (knowsWrite) older.add(source);
      knowsWrite ||= state >= KNOWN;
      if (open.explains(source, read) && state < REPLACED) {
        if (state < KNOWN) unknown.push(source);
        else
          alternatives.push({
            source,
            cost: state === KNOWN || this.#returned.has(source) ? 0 : MOST_COUNTED,
          });
      }
      if (isOld || (this.#pending === 0 && knowsWrite)) break;
    }
    if (!knowsWrite && open.explains(INITIAL, read)) alternatives.push({ source: INITIAL, cost: 0 });
    for (const source of new Set([...unknown.slice(-MOST_COMPARED), ...unknown.slice(0, MOST_COMPARED)]))
      alternatives.push({ source, cost: this.#unknownCauses(open.transactionOf[source]) });
    return alternatives
      .map(({ source, cost }) => ({ source, cost: cost + (older.has(source) ? OF_OLDER : 0) }))
      .sort((a, b) => a.cost - b.cost);
  }

  #begin(read: number): void {
    const reader = this.#open.transactionOf[read];
    const chosen = this.#sources[read];
    this.#zero += REPLACED + 1;
    this.#next = this.#place[reader] - 1;
    this.#pending = 0;
    this.#returned.clear();
    this.#sources[read] = UNDECIDED;
    this.#markCauses(reader, KNOWN);
    this.#sources[read] = chosen;
  }

  /**
   * Continues the backward walk through the transactions until it reaches `writer`, the next older writer of the key.
   * Whenever it passes a transaction in the read's causal past, it adds that transaction's direct predecessors to the
   * past.
   */
  #walkTo(writer: number, key: number): void {
    const { order, txns } = this.#open;
    for (const last = this.#place[writer]; this.#next >= last;) {
      const t = order[this.#next--];
      const state = this.#mark[t] - this.#zero;
      if (state < KNOWN) continue;
      if (state < REPLACED) this.#pending--;
      let ofCauses = t === writer ? REPLACED : state;
      for (let m = txns.start[t]; m < txns.start[t + 1] && state === KNOWN; m++) {
        if (txns.key[m] !== key || this.#sources[m] < 0) continue;
        this.#returned.add(this.#sources[m]);
        ofCauses = Math.max(ofCauses, PASSED);
      }
      this.#markCauses(t, ofCauses);
    }
  }

  #markCauses(t: number, state: number): void {
    const { txns, previous, transactionOf } = this.#open;
    this.#markAs(previous[t], state);
    this.#markAs(this.#atNode[t], state);
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
      if (this.#sources[m] >= 0) this.#markAs(transactionOf[this.#sources[m]], state);
  }

  #markAs(t: number, state: number): void {
    if (t < 0) return;
    const before = this.#mark[t] - this.#zero;
    if (before >= state) return;
    if (this.#place[t] <= this.#next) this.#pending += Number(state < REPLACED) - Number(before >= KNOWN);
    this.#mark[t] = this.#zero + state;
  }

  #unknownCauses(writer: number): number {
    const { txns, previous, transactionOf } = this.#open;
    const causes = new Set([writer]);
    const add = (t: number): void => {
      if (t >= 0 && this.#mark[t] < this.#zero && this.#place[t] > this.#next) causes.add(t);
    };
    for (const t of causes) {
      if (causes.size >= MOST_COUNTED) break;
      add(previous[t]);
      add(this.#atNode[t]);
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
        if (this.#sources[m] >= 0) add(transactionOf[this.#sources[m]]);
    }
    return Math.min(causes.size, MOST_COUNTED);
  }
}

/**
 * Maps each transaction to the last one that completed on the same node before it began, or to −1. If there is only one
 * node, all entries are −1, because the node then carries no information.
 */
function previousAtNode({ txns, order }: OpenReads): Int32Array {
  const previous = new Int32Array(txns.length).fill(-1);
  const byNode = Map.groupBy(order, (t) => nodeOf(txns, t));
  for (const all of byNode.size > 1 ? byNode.values() : []) {
    const answered: number[] = [];
    for (const t of all) {
      previous[t] = answered.findLast((other) => txns.return[other] < txns.call[t]) ?? -1;
      if (txns.outcome[t] === OK) answered.push(t);
    }
  }
  return previous;
}
