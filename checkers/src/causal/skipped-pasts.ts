import type { Budget } from '../tools/budget.ts';
import type { RankedHistory } from './ranked-history.ts';

/** A read, with the rank of its transaction and the lowest rank that matters for it. */
export interface RankedRead {
  readonly micro: number;
  readonly reader: number;
  readonly low: number;
}

/** The number of reads of one sweep: the bits of an integer. */
export const READS_PER_SWEEP = 32;

/**
 * A read skips the other writes of its key in its causal past. One backward sweep over the ranks finds, for 32 reads at once, all
 * transactions that are or precede such a write. Each read is a bit that flows from its reader to all predecessors.
 */
export class SkippedPasts {
  /** The bits of the reads that skipped any write. */
  skipping = 0;
  readonly #history: RankedHistory;
  /** For each rank, the bits of the reads whose causal past has it, and of those that returned its write. */
  readonly #known: Int32Array;
  readonly #returned: Int32Array;
  readonly #older: Int32Array;
  readonly #readsOfKey: Int32Array;
  #low = 0;
  #high = 0;

  constructor(history: RankedHistory) {
    this.#history = history;
    this.#known = new Int32Array(history.order.length);
    this.#returned = new Int32Array(history.order.length);
    this.#older = new Int32Array(history.order.length);
    this.#readsOfKey = new Int32Array(history.base.txns.keys.length);
  }

  /** The bits of the reads for which a rank is or precedes a skipped write. */
  skippedAfter(p: number): number {
    return this.#older[p];
  }

  /** Read `i` gets bit `i`. Linear in the ranks from the lowest `low` to the highest reader. */
  sweep(reads: readonly RankedRead[], budget: Budget): void {
    const history = this.#history;
    const { key } = history.base.txns;
    this.#older.fill(0, this.#low, this.#high);
    this.#low = Infinity;
    this.#high = 0;
    for (let i = 0; i < reads.length; i++) {
      const { micro, reader, low } = reads[i];
      const source = history.sourceOf(micro);
      this.#low = Math.min(this.#low, low);
      this.#high = Math.max(this.#high, reader);
      this.#readsOfKey[key[micro]] |= 1 << i;
      if (source >= 0) this.#returned[source] |= 1 << i;
      this.#passOn(reader, low, 1 << i, 0);
    }
    budget.step(this.#high - this.#low);
    this.skipping = this.#visit(this.#low, this.#high);
    for (const { micro } of reads) this.#readsOfKey[key[micro]] = 0;
  }

  #visit(low: number, high: number): number {
    const { written, writtenStart } = this.#history;
    let skipping = 0;
    for (let p = high - 1; p >= low; p--) {
      const known = this.#known[p];
      if (known === 0) continue;
      let skipped = 0;
      for (let w = writtenStart[p]; w < writtenStart[p + 1]; w++) skipped |= this.#readsOfKey[written[w]];
      skipped &= known & ~this.#returned[p];
      skipping |= skipped;
      this.#known[p] = this.#returned[p] = 0;
      this.#passOn(p, low, known, (this.#older[p] |= skipped));
    }
    return skipping;
  }

  #passOn(p: number, low: number, known: number, older: number): void {
    const { previous, sources, sourcesStart } = this.#history;
    if (previous[p] >= low) {
      this.#known[previous[p]] |= known;
      this.#older[previous[p]] |= older;
    }
    for (let s = sourcesStart[p]; s < sourcesStart[p + 1]; s++) {
      if (sources[s] < low) continue;
      this.#known[sources[s]] |= known;
      this.#older[sources[s]] |= older;
    }
  }
}
