import { predecessor } from '../base.ts';
import type { CausalBase } from '../base.ts';
import { estimatedOrder } from '../../transactions/estimated-order.ts';

/**
 * An order of transactions that respects session order, reads-from and additional constraints, and is
 * otherwise as close as possible to the initial sequence. After constraints are added, single segments can be
 * sorted again.
 */
export class IncrementalOrder {
  /** Contains all transactions unless session order and reads-from already form a cycle. */
  readonly order: Int32Array;
  /** Position of each transaction in {@link order}. */
  readonly rank: Int32Array;
  readonly #base: CausalBase;
  /** 0 for transactions of the segment being sorted that have no position yet, otherwise 1. */
  readonly #isPlaced: Uint8Array;
  /** For each transaction, a linked list of those that wait for it to be placed. 0 ends the list. */
  readonly #waiting: Int32Array;
  readonly #waiters: number[] = [0];
  readonly #nextWaiter: number[] = [0];
  readonly #ready: number[] = [];
  /** For each transaction, a linked list of additional predecessors. 0 ends the list. */
  readonly #required: Int32Array;
  readonly #before: number[] = [0];
  readonly #nextBefore: number[] = [0];

  constructor(base: CausalBase) {
    const n = base.txns.length;
    this.#base = base;
    this.rank = new Int32Array(n);
    this.#isPlaced = new Uint8Array(n);
    this.#waiting = new Int32Array(n);
    this.#required = new Int32Array(n);
    const committed = new Uint8Array(n);
    for (let i = 0; i < base.members.length; i++) committed[base.members[i]] = 1;
    this.order = estimatedOrder(base.txns, committed);
    this.order = this.order.subarray(0, this.#place(0, this.order.length - 1));
  }

  /** Add a constraint. It takes effect when {@link reorder} sorts a segment that contains both. */
  require(before: number, after: number): void {
    this.#nextBefore.push(this.#required[after]);
    this.#required[after] = this.#before.push(before) - 1;
  }

  /** Sort a segment again. Returns `false` if the constraints form a cycle. */
  reorder(from: number, to: number): boolean {
    for (let i = from; i <= to; i++) this.#isPlaced[this.order[i]] = 0;
    return this.#place(from, to) === to - from + 1;
  }

  /**
   * Place each transaction of a segment at its turn or, if a predecessor is still missing, directly after the
   * last one. Returns the number of placed transactions. The write position never passes the read position,
   * so this works in place.
   */
  #place(from: number, to: number): number {
    this.#waiters.length = 1;
    this.#nextWaiter.length = 1;
    let next = from;
    for (let i = from; i <= to; i++) {
      this.#ready.push(this.order[i]);
      while (this.#ready.length > 0) {
        const t = this.#ready.pop() as number;
        const missing = this.#missingBefore(t);
        if (missing >= 0) {
          this.#nextWaiter.push(this.#waiting[missing]);
          this.#waiting[missing] = this.#waiters.push(t) - 1;
          continue;
        }
        this.#isPlaced[t] = 1;
        this.rank[t] = next;
        this.order[next++] = t;
        for (let w = this.#waiting[t]; w !== 0; w = this.#nextWaiter[w]) this.#ready.push(this.#waiters[w]);
        this.#waiting[t] = 0;
      }
    }
    return next - from;
  }

  /** A required predecessor that is not placed yet, or −1. */
  #missingBefore(t: number): number {
    const { txns, source } = this.#base;
    const isPlaced = this.#isPlaced;
    const previous = predecessor(this.#base, t);
    if (previous >= 0 && !isPlaced[previous]) return previous;
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
      const q = source[m];
      if (q >= 0 && !isPlaced[q]) return q;
    }
    for (let r = this.#required[t]; r !== 0; r = this.#nextBefore[r])
      if (!isPlaced[this.#before[r]]) return this.#before[r];
    return -1;
  }
}
