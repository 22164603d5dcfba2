import { predecessor, type CausalBase } from '../base.ts';
import type { IncrementalOrder } from './incremental-order.ts';

/**
 * The causal pasts of up to 32 readers, within a segment of an order that respects causality. All causal paths between two
 * transactions of the segment stay within it. Each reader is a bit that flows to its predecessors, in one backward sweep.
 */
export class CausalPasts {
  readonly #base: CausalBase;
  readonly #order: Int32Array;
  readonly #rank: Int32Array;
  /** For each rank, the bits of the readers that it is or precedes. */
  readonly #bits: Int32Array;
  #low = 0;
  #high = -1;

  constructor(base: CausalBase, { order, rank }: IncrementalOrder) {
    this.#base = base;
    this.#order = order;
    this.#rank = rank;
    this.#bits = new Int32Array(order.length);
  }

  /** Computes the pasts down to rank `low`. Returns the length of the segment. */
  compute(readers: readonly number[], low: number): number {
    const { txns, source } = this.#base;
    const rank = this.#rank;
    const bits = this.#bits.fill(0, this.#low, this.#high + 1);
    let high = low;
    for (let i = 0; i < readers.length; i++) {
      bits[rank[readers[i]]] |= 1 << i;
      high = Math.max(high, rank[readers[i]]);
    }
    for (let p = high; p > low; p--) {
      if (bits[p] === 0) continue;
      const t = this.#order[p];
      const before = predecessor(this.#base, t);
      if (before >= 0 && rank[before] >= low) bits[rank[before]] |= bits[p];
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
        if (source[m] >= 0 && rank[source[m]] >= low) bits[rank[source[m]]] |= bits[p];
    }
    this.#low = low;
    this.#high = high;
    return high - low;
  }

  /** Whether transaction `t` is in the past of the reader with this index. */
  has(index: number, t: number): boolean {
    return (this.#bits[this.#rank[t]] & (1 << index)) !== 0;
  }
}
