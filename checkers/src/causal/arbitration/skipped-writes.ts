import { WRITE } from '../../transactions/columns.ts';
import { INITIAL_WRITER, NOT_EXTERNAL } from '../../transactions/registers/register-reads.ts';
import type { CausalBase } from '../base.ts';
import type { IncrementalOrder } from './incremental-order.ts';
import { CausalPast } from './causal-past.ts';
import { WritersByKey } from './writers-by-key.ts';

/** Receives a read, the transaction that it read from (`source`), and one whose write it skipped. */
type OnSkippedWrite = (micro: number, source: number, skipped: number) => void;

/**
 * Skipped writes: writes in a reader's causal past that the order places after the write that the reader
 * returned. Only these can be newer.
 *
 * ```
 *   … T1(x) … T2(x) … T3(x) … R(x from T1) …      R skipped T2 and T3, if they are in its causal past
 * ```
 */
export class SkippedWrites {
  readonly #base: CausalBase;
  readonly #rank: Int32Array;
  readonly #writers: WritersByKey;
  readonly #past: CausalPast;

  constructor(base: CausalBase, { order, rank }: IncrementalOrder) {
    this.#base = base;
    this.#rank = rank;
    this.#writers = new WritersByKey(base, rank, order);
    this.#past = new CausalPast(base, rank);
  }

  /**
   * Call `onSkipped` for every skipped write of every read, the latest first. `order` must contain all
   * transactions.
   */
  checkAll(order: Int32Array, onSkipped: OnSkippedWrite): void {
    const { txns, source } = this.#base;
    const { start, key, kind } = txns;
    const latest = new Int32Array(txns.keys.length).fill(INITIAL_WRITER);
    for (let i = 0; i < order.length; i++) {
      const t = order[i];
      for (let m = start[t]; m < start[t + 1]; m++) {
        const k = key[m];
        if (kind[m] === WRITE) latest[k] = t;
        // Most reads return the latest write and skipped none.
        else if (source[m] !== NOT_EXTERNAL && source[m] !== latest[k]) this.#checkRead(t, m, onSkipped);
      }
    }
  }

  /** The same for the reads of one transaction. */
  checkTransaction(reader: number, onSkipped: OnSkippedWrite): void {
    const { txns, source } = this.#base;
    for (let m = txns.start[reader]; m < txns.start[reader + 1]; m++)
      if (source[m] !== NOT_EXTERNAL) this.#checkRead(reader, m, onSkipped);
  }

  #checkRead(reader: number, micro: number, onSkipped: OnSkippedWrite): void {
    const { writer } = this.#writers;
    const source = this.#base.source[micro];
    const { from, to } = this.#writers.between(source, micro, this.#rank[reader]);
    if (from === to) return;
    this.#past.compute(reader, this.#rank[writer[from]]);
    for (let w = to - 1; w >= from; w--) if (this.#past.has(writer[w])) onSkipped(micro, source, writer[w]);
  }

  /** Must be called after a segment was sorted again, with its new order. */
  reordered(segment: Int32Array): void {
    this.#writers.sort(segment);
  }

  /** Number of transactions visited to compute causal pasts. */
  get visited(): number {
    return this.#past.visited;
  }
}
