import type { Timeline } from './timeline.ts';
import { NEVER } from '../history/table.ts';

/**
 * The set of a timeline's operations that have taken effect, when they do so in an order that respects real
 * time. Such a set consists of all operations that returned before some event, and of some that were pending
 * then. It fits into a few words, which the caller stores: the first return of an operation that has not taken
 * effect, and a bit for each slot.
 *
 * The number of such sets is at most 2ᵏ for each event, with `k` the concurrency. Lee and Mathur call the graph
 * of these sets the frontier graph: *Fixed Parameter Tractable Linearizability Monitoring*, PLDI 2026.
 */
export class Frontier {
  readonly #line: Timeline;
  readonly #returns: ArrayLike<number>;
  readonly #at: number;
  readonly width: number;

  /** The set is stored in the words `at` … `at + width − 1`. `returns` are positions by row. */
  constructor(line: Timeline, returns: ArrayLike<number>, at: number) {
    this.#line = line;
    this.#returns = returns;
    this.#at = at;
    this.width = 1 + ((line.slots + 31) >>> 5);
  }

  /** Moves to the next return of an operation that has not taken effect. Needed before the first use. */
  advance(words: Int32Array): void {
    const { events, slot } = this.#line;
    let t = words[this.#at];
    for (; t < events.length; t++) {
      const event = events[t];
      const s = slot[event >> 1];
      if ((event & 1) === 1 && !this.#has(words, s)) break;
      words[this.#at + 1 + (s >> 5)] &= ~(1 << (s & 31));
    }
    words[this.#at] = t;
  }

  /** Adds an operation, given as its index into the timeline's `rows`. */
  add(words: Int32Array, j: number): void {
    const { events, slot } = this.#line;
    const s = slot[j];
    words[this.#at + 1 + (s >> 5)] |= 1 << (s & 31);
    if (events[words[this.#at]] >> 1 === j) this.advance(words);
  }

  /** Every operation has taken effect. */
  isComplete(words: Int32Array): boolean {
    return words[this.#at] === this.#line.events.length;
  }

  /** The position of the first return of an operation that has not taken effect. */
  deadline(words: Int32Array): number {
    const { events, rows } = this.#line;
    const t = words[this.#at];
    return t === events.length ? NEVER : this.#returns[rows[events[t] >> 1]];
  }

  /**
   * Writes the operations that can be added to `into`, as indexes into `rows`, and returns their number. They
   * are in order of invocation.
   */
  next(words: Int32Array, into: Int32Array): number {
    const { events, slot, pending, pendingFrom } = this.#line;
    const t = words[this.#at];
    if (t === events.length) return 0;
    let count = 0;
    for (let p = pendingFrom[t]; p < pendingFrom[t + 1]; p++) {
      const j = pending[p];
      if (!this.#has(words, slot[j])) into[count++] = j;
    }
    return count;
  }

  #has(words: Int32Array, s: number): boolean {
    return (words[this.#at + 1 + (s >> 5)] & (1 << (s & 31))) !== 0;
  }
}
