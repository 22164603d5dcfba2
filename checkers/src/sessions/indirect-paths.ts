import { predecessor, successor } from '../causal/base.ts';
import type { CausalBase } from '../causal/base.ts';
/** Search budget, in steps per transaction of the history. */
const MAX_STEPS_PER_TRANSACTION = 50;

/**
 * Paths by which a client learns of a write through other clients: another client reads it, or a later write
 * by its writer, and then writes itself. This may repeat until the reading client reads the last of these
 * writes.
 *
 * ```
 *   x: write 1 ─ … ─ y: write 2                             the writer, possibly with later writes
 *                      └ y: read 2 ─ … ─ z: write 3         at least one other client that reads and then writes
 *                                           └ z: read 3 ─ … ─ x: read        the reader knows of x: write 1
 * ```
 */
export class IndirectPaths {
  /** Whether the search budget was exceeded, so that paths may be missing. */
  incomplete = false;
  readonly #base: CausalBase;
  readonly #rank: Int32Array;
  /** For each transaction reached by the current search: its predecessor, and the number of steps. */
  readonly #previous: Int32Array;
  readonly #depth: Int32Array;
  readonly #stamp: Int32Array;
  #search = 0;
  #stepsLeft: number;

  /** `rank` is each transaction's position in an order that respects causality. */
  constructor(base: CausalBase, rank: Int32Array) {
    this.#base = base;
    this.#rank = rank;
    this.#previous = new Int32Array(base.txns.length);
    this.#depth = new Int32Array(base.txns.length);
    this.#stamp = new Int32Array(base.txns.length);
    this.#stepsLeft = MAX_STEPS_PER_TRANSACTION * base.members.length + 10_000;
  }

  /**
   * The transactions on a shortest path from a write to a reader, through other clients. `isRelevant` selects
   * the reads of the reader's client that may end the path.
   */
  between(
    write: number,
    reader: number,
    isRelevant: (micro: number) => boolean,
  ): readonly number[] | undefined {
    if (this.#stepsLeft < 0) {
      this.incomplete = true;
      return undefined;
    }
    const { txns, source } = this.#base;
    let visited = this.#reach(write, reader);
    let shortest: { readonly from: number; readonly by: number; readonly length: number } | undefined;
    for (let t = reader; t >= 0 && this.#rank[t] > this.#rank[write]; visited++) {
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
        const from = source[m];
        if (from < 0 || this.#stamp[from] !== this.#search || !isRelevant(m)) continue;
        const length = this.#depth[from] + (t === reader ? 0 : 1);
        if (!shortest || length < shortest.length) shortest = { from, by: t, length };
      }
      t = predecessor(this.#base, t);
    }
    this.#stepsLeft -= visited;
    if (!shortest) return undefined;
    const path = shortest.by === reader ? [reader] : [shortest.by, reader];
    let t = shortest.from;
    for (; this.#stamp[t] === this.#search; t = this.#previous[t]) path.unshift(t);
    if (t !== write) path.unshift(t);
    return this.#withoutSessionSteps([write, ...path]);
  }

  /**
   * Marks all transactions, up to the reader, that are reachable through a read of the write or of later ones
   * by its writer. Returns the number of visited transactions.
   */
  #reach(write: number, reader: number): number {
    const { txns, branchedFrom } = this.#base;
    const last = this.#rank[reader];
    const queue: number[] = [];
    const sessionMembers = [write];
    this.#search++;
    const visit = (t: number, previous: number): void => {
      if (this.#rank[t] > last || this.#stamp[t] === this.#search) return;
      this.#stamp[t] = this.#search;
      this.#previous[t] = previous;
      this.#depth[t] = (this.#stamp[previous] === this.#search ? this.#depth[previous] : 0) + 1;
      queue.push(t);
    };
    for (const t of sessionMembers) {
      const next = successor(this.#base, t);
      if (next >= 0 && this.#rank[next] <= last) sessionMembers.push(next);
      for (const reading of this.#readers(t))
        if (this.#reads(reading, t)) visit(reading, t);
        else if (branchedFrom[txns.process[reading]] === t) sessionMembers.push(reading);
    }
    for (const t of queue) {
      const next = successor(this.#base, t);
      if (next >= 0) visit(next, t);
      for (const reading of this.#readers(t)) visit(reading, t);
    }
    return sessionMembers.length + queue.length;
  }

  #readers(t: number): Int32Array {
    const { readers, readersStart } = this.#base;
    return readers.subarray(readersStart[t], readersStart[t + 1]);
  }

  /** Removes both ends, and transactions that neither read from the previous one nor are read by the next. */
  #withoutSessionSteps(path: readonly number[]): number[] {
    return path.filter(
      (t, i) => i > 0 && i < path.length - 1 && (this.#reads(t, path[i - 1]) || this.#reads(path[i + 1], t)),
    );
  }

  #reads(t: number, from: number): boolean {
    const { txns, source } = this.#base;
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++) if (source[m] === from) return true;
    return false;
  }
}
