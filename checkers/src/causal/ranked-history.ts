import { WRITE } from '../transactions/columns.ts';
import { NOT_EXTERNAL } from '../transactions/registers/register-reads.ts';
import { predecessor, type CausalBase } from './base.ts';

/**
 * A history in an order that respects causality. A transaction is named by its rank in this order, so a causal path between two
 * transactions visits only the ranks between theirs. The checks use that in place of vector clocks, and so need no memory for
 * each session.
 */
export class RankedHistory {
  readonly base: CausalBase;
  /** The transaction of each rank, and the rank of each transaction. */
  readonly order: Int32Array;
  readonly rank: Int32Array;
  /** The previous rank of the same session, or −1. */
  readonly previous: Int32Array;
  /** Rank `p` read from `sources[sourcesStart[p]] … sources[sourcesStart[p + 1] − 1]`. */
  readonly sources: Int32Array;
  readonly sourcesStart: Int32Array;
  /** The keys that each rank wrote, in the same form. */
  readonly written: Int32Array;
  readonly writtenStart: Int32Array;
  /** For each entry of {@link written}, the previous rank that wrote its key, or −1. */
  readonly #previousWriter: Int32Array;
  /** The first rank that wrote a key, and the next one that wrote the key of a version. The length of the order if there is none. */
  readonly #firstWriter: Int32Array;
  readonly #nextWriter: Int32Array;

  /** Linear. */
  constructor(base: CausalBase, { order, rank }: Pick<RankedHistory, 'order' | 'rank'>) {
    const { txns, source } = base;
    const { start, kind, key, value } = txns;
    const n = order.length;
    this.base = base;
    this.order = order;
    this.rank = rank;
    this.previous = new Int32Array(n);
    this.sources = new Int32Array(kind.length);
    this.sourcesStart = new Int32Array(n + 1);
    this.written = new Int32Array(kind.length);
    this.writtenStart = new Int32Array(n + 1);
    this.#firstWriter = new Int32Array(txns.keys.length).fill(n);
    this.#nextWriter = new Int32Array(txns.versions);
    let sources = kind.length;
    let written = kind.length;
    this.sourcesStart[n] = this.writtenStart[n] = kind.length;
    for (let p = n - 1; p >= 0; p--) {
      const t = order[p];
      const before = predecessor(base, t);
      this.previous[p] = before < 0 ? -1 : rank[before];
      for (let m = start[t]; m < start[t + 1]; m++)
        if (source[m] >= 0) this.sources[--sources] = rank[source[m]];
        else if (kind[m] === WRITE) {
          this.written[--written] = key[m];
          this.#nextWriter[value[m]] = this.#firstWriter[key[m]];
        }
      this.sourcesStart[p] = sources;
      this.writtenStart[p] = written;
      for (let w = written; w < this.writtenStart[p + 1]; w++) this.#firstWriter[this.written[w]] = p;
    }
    this.#previousWriter = new Int32Array(kind.length);
    const lastWriter = new Int32Array(txns.keys.length).fill(-1);
    for (let p = 0; p < n; p++) {
      const [from, to] = [this.writtenStart[p], this.writtenStart[p + 1]];
      for (let w = from; w < to; w++) this.#previousWriter[w] = lastWriter[this.written[w]];
      for (let w = from; w < to; w++) lastWriter[this.written[w]] = p;
    }
  }

  /** The rank that a read returned, or −1 for the initial value. */
  sourceOf(micro: number): number {
    const from = this.base.source[micro];
    return from < 0 ? -1 : this.rank[from];
  }

  /**
   * The lowest rank that can be part of a violation by the reads of rank `p`, if only the ranks below `end` count. `end` if there is
   * none. A read is wrong only if the order has another write of its key after the one that it returned, and most reads have none.
   */
  lowestInvolved(p: number, end: number): number {
    const { start, key, value } = this.base.txns;
    const t = this.order[p];
    let low = end;
    for (let m = start[t]; m < start[t + 1]; m++) {
      const from = this.base.source[m];
      if (from === NOT_EXTERNAL) continue;
      const next = from < 0 ? this.#firstWriter[key[m]] : this.#nextWriter[value[m]];
      if (next < end) low = Math.min(low, from < 0 ? next : this.rank[from]);
    }
    return low;
  }

  /** The reads of a rank that returned a write of another transaction or the initial value, as micro-operations. */
  readsOf(p: number): number[] {
    const { start } = this.base.txns;
    const t = this.order[p];
    const reads: number[] = [];
    for (let m = start[t]; m < start[t + 1]; m++) if (this.base.source[m] !== NOT_EXTERNAL) reads.push(m);
    return reads;
  }

  /** The ranks that directly precede one. */
  predecessorsOf(p: number): number[] {
    return [this.previous[p], ...this.sources.subarray(this.sourcesStart[p], this.sourcesStart[p + 1])];
  }

  /** Calls `visit` with the ranks from `low` on that wrote a key before `p` did, once for each key. */
  forEachEarlierWriter(p: number, low: number, visit: (q: number) => void): void {
    const { written, writtenStart } = this;
    for (let own = writtenStart[p]; own < writtenStart[p + 1]; own++)
      for (let w = own, q = this.#previousWriter[w]; q >= low; q = this.#previousWriter[w]) {
        visit(q);
        w = written.indexOf(written[own], writtenStart[q]);
      }
  }

  writes(p: number, key: number): boolean {
    return this.written.subarray(this.writtenStart[p], this.writtenStart[p + 1]).includes(key);
  }

  /** The ranks from `low` on that precede `p`, by causality and by the further predecessors in `extra`. For explanations. */
  pastOf(p: number, low: number, extra?: ReadonlyMap<number, readonly number[]>): Set<number> {
    const past = new Set([p]);
    for (const each of past)
      for (const q of [...this.predecessorsOf(each), ...(extra?.get(each) ?? [])]) if (q >= low) past.add(q);
    past.delete(p);
    return past;
  }
}
