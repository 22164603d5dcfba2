import { OK } from '../history/outcome-codes.ts';
import { groupBy } from '../tools/groups.ts';
import { INITIAL, nodeOf } from '../transactions/columns.ts';
import type { Alternative } from './choices.ts';
import { horizonsOf } from './horizon.ts';
import type { Guesser } from './likely-sources.ts';
import { UNDECIDED, type OpenReads } from './open-reads.ts';

/**
 * For stores with several writers: the writes that tell the reader least. First come those in its causal past that nothing there has
 * replaced, then those with the fewest causes that it does not know. What its node has answered before counts as its past.
 * A guess takes time linear in the distance to the replaced writes.
 */
export const byCausalPast: Guesser = (open, sources) => {
  const past = new Past(open, sources);
  return (read) => past.guess(read);
};

/** The number of unknown writes that are compared, of the oldest and of the latest, and that of their causes that are counted. */
const MOST_COMPARED = 6;
const MOST_COUNTED = 400;
/** The extra cost of a write that began before a known one, which mostly wins. */
const OF_OLDER = MOST_COUNTED / 2;

/** The states of a transaction in the reader's past. A later read of the key has passed it, or a later write has replaced it. */
const KNOWN = 0;
const PASSED = 1;
const REPLACED = 2;

/** A walk back from a read, in order of invocation. */
class Past {
  readonly #open: OpenReads;
  readonly #sources: Int32Array;
  readonly #place: Int32Array;
  readonly #atNode: Int32Array;
  readonly #horizonOf: (t: number) => number;
  /** The state of each transaction, plus `#zero`. Lower marks are those of earlier walks. */
  readonly #mark: Int32Array;
  #zero = 0;
  /** The place to visit next, and the number of marked transactions up to there that are not replaced. */
  #next = 0;
  #pending = 0;
  /** What the latest reads of the key returned. */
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

  /** Marks the causes of all marked transactions down to the next writer of the key. */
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

/** For each transaction, the latest one that its node had answered when it began, or −1. One node alone says nothing. */
function previousAtNode({ txns, order }: OpenReads): Int32Array {
  const previous = new Int32Array(txns.length).fill(-1);
  const byNode = groupBy(order, (t) => nodeOf(txns, t));
  for (const all of byNode.size > 1 ? byNode.values() : []) {
    const answered: number[] = [];
    for (const t of all) {
      previous[t] = answered.findLast((other) => txns.return[other] < txns.call[t]) ?? -1;
      if (txns.outcome[t] === OK) answered.push(t);
    }
  }
  return previous;
}
