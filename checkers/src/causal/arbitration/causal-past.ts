import { predecessor } from '../base.ts';
import type { CausalBase } from '../base.ts';

/**
 * The part of a reader's causal past that lies within a segment of an order that respects causality. All
 * causal paths between two transactions of the segment stay within it.
 */
export class CausalPast {
  /** Number of transactions visited so far. */
  visited = 0;
  readonly #base: CausalBase;
  readonly #rank: Int32Array;
  readonly #stamps: Int32Array;
  #stamp = 0;
  readonly #queue: number[] = [];

  constructor(base: CausalBase, rank: Int32Array) {
    this.#base = base;
    this.#rank = rank;
    this.#stamps = new Int32Array(base.txns.length);
  }

  /** Walk backwards from a reader along session order and reads-from, down to rank `low`. */
  compute(reader: number, low: number): void {
    const { txns, source } = this.#base;
    const queue = this.#queue;
    queue.length = 0;
    this.#stamp++;
    this.#visit(reader, low);
    for (let head = 0; head < queue.length; head++) {
      const t = queue[head];
      this.#visit(predecessor(this.#base, t), low);
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++) this.#visit(source[m], low);
    }
    this.visited += queue.length;
  }

  /** Whether the past computed last contains transaction `t`. */
  has(t: number): boolean {
    return this.#stamps[t] === this.#stamp;
  }

  #visit(t: number, low: number): void {
    if (t < 0 || this.#rank[t] < low || this.#stamps[t] === this.#stamp) return;
    this.#stamps[t] = this.#stamp;
    this.#queue.push(t);
  }
}
