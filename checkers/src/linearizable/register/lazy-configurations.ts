import { rehashed } from '../configurations.ts';
import { doubled } from '../../tools/doubled.ts';

/** Bit masks over the slots, by kind of operation. A refused compare-and-set counts as a read. */
export interface PendingMasks {
  readonly reads: Int32Array;
  readonly writes: Int32Array;
  readonly swaps: Int32Array;
}

/**
 * The number of configurations at the same position that are compared with a new one. More comparisons drop
 * more configurations, but take longer.
 */
const COMPARISONS_MAX = 200;

/** The initial capacity. Small, because counterexamples are shrunk by searching many small histories. */
const INITIAL_CAPACITY = 16;

/**
 * The configurations of the lazy search, without superfluous ones. A position consists of the event, the
 * value, and the compare-and-sets that have taken effect. A configuration is superfluous if another one at
 * the same position can continue in every way that it can, because there
 *
 * - every read that has taken effect in this configuration has taken effect too;
 * - every write is at least as free: *killable* is freer than *done* and than *not done*, which are
 *   incomparable;
 * - no relevant class of optional operations is used more.
 *
 * A class is relevant to a configuration until its search has failed. Afterwards it is relevant only if it
 * was exhausted: if one more operation of the class would have been used somewhere in that search. Late in a
 * history with many crashes there are enough operations of most classes, so that configurations fail for the
 * same reason whatever each has used.
 *
 * The configurations at one position form a list, with new ones inserted behind the first.
 */
export class LazyConfigurations {
  readonly #masks: number;
  readonly #width: number;
  /** The number of words in a bit set of classes. */
  readonly #classWords: number;
  #words: Int32Array;
  /**
   * For each configuration, the relevant classes as a bit set. All are relevant until its search has failed.
   */
  #relevant: Int32Array;
  #hashes: Int32Array = new Int32Array(INITIAL_CAPACITY);
  #nextAtPosition: Int32Array = new Int32Array(INITIAL_CAPACITY);
  #table: Int32Array = new Int32Array(4 * INITIAL_CAPACITY).fill(-1);
  #count = 0;
  #positions = 0;

  constructor(masks: number, classes: number) {
    this.#masks = masks;
    this.#width = 2 + 2 * masks + classes;
    this.#classWords = (classes + 31) >>> 5;
    this.#words = new Int32Array(INITIAL_CAPACITY * this.#width);
    this.#relevant = new Int32Array(INITIAL_CAPACITY * this.#classWords);
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return 4 * (this.#words.length + this.#relevant.length + 2 * this.#hashes.length + this.#table.length);
  }

  /**
   * Adds a configuration and returns its number. If it is superfluous, returns −1 − the number of the one
   * that covers it.
   */
  add(words: Int32Array, mask: PendingMasks): number {
    const hash = this.#hash(words, mask.swaps);
    const wrap = this.#table.length - 1;
    let slot = hash & wrap;
    for (let c = this.#table[slot]; c !== -1; slot = (slot + 1) & wrap, c = this.#table[slot]) {
      if (this.#hashes[c] !== hash || !this.#samePosition(c, words, mask.swaps)) continue;
      let remaining = COMPARISONS_MAX;
      for (let other = c; other !== -1 && remaining-- > 0; other = this.#nextAtPosition[other])
        if (this.#covers(other, words, mask)) return -1 - other;
      const added = this.#append(words, hash);
      this.#nextAtPosition[added] = this.#nextAtPosition[c];
      this.#nextAtPosition[c] = added;
      return added;
    }
    const added = this.#append(words, hash);
    this.#table[slot] = added;
    if (++this.#positions * 2 > this.#table.length) this.#table = rehashed(this.#table, this.#hashes);
    return added;
  }

  /**
   * The search from this configuration has failed. `exhausted` holds, from word `from` on, the classes that
   * were exhausted in it.
   */
  failed(c: number, exhausted: Int32Array, from: number): void {
    for (let i = 0; i < this.#classWords; i++) this.#relevant[c * this.#classWords + i] = exhausted[from + i];
  }

  /** Adds the relevant classes of a configuration to the bit set in `exhausted`. */
  collect(c: number, exhausted: Int32Array, to: number): void {
    for (let i = 0; i < this.#classWords; i++) exhausted[to + i] |= this.#relevant[c * this.#classWords + i];
  }

  #samePosition(c: number, words: Int32Array, swaps: Int32Array): boolean {
    const base = c * this.#width;
    if (this.#words[base] !== words[0] || this.#words[base + 1] !== words[1]) return false;
    for (let i = 0; i < this.#masks; i++)
      if ((this.#words[base + 2 + i] ^ words[2 + i]) & swaps[i]) return false;
    return true;
  }

  #covers(c: number, words: Int32Array, { reads, writes }: PendingMasks): boolean {
    const stored = this.#words;
    const base = c * this.#width;
    const masks = this.#masks;
    for (let i = 0; i < masks; i++) {
      const doneThere = words[2 + i];
      const doneHere = stored[base + 2 + i];
      if (doneThere & reads[i] & ~doneHere) return false;
      const w = writes[i];
      const killThere = words[2 + masks + i] & ~doneThere & w;
      const killHere = stored[base + 2 + masks + i] & ~doneHere & w;
      // A write in a different state must be killable there.
      const differs = ((doneThere ^ doneHere) & w) | (killThere ^ killHere);
      if (differs & ~killHere) return false;
    }
    const used = 2 + 2 * masks;
    for (let w = 0; w < this.#classWords; w++)
      for (
        let remaining = this.#relevant[c * this.#classWords + w];
        remaining !== 0;
        remaining &= remaining - 1
      ) {
        const i = used + 32 * w + (31 - Math.clz32(remaining & -remaining));
        if (i < this.#width && stored[base + i] > words[i]) return false;
      }
    return true;
  }

  #hash(words: Int32Array, swaps: Int32Array): number {
    let hash = Math.imul(words[0] ^ 0x9e3779b1, 0x85ebca6b);
    hash ^= hash >>> 13;
    hash = Math.imul(hash ^ words[1], 0xc2b2ae35);
    hash ^= hash >>> 15;
    for (let i = 0; i < this.#masks; i++) {
      hash = Math.imul(hash ^ (words[2 + i] & swaps[i]), 0x85ebca6b);
      hash ^= hash >>> 13;
    }
    return hash;
  }

  #append(words: Int32Array, hash: number): number {
    if (this.#count === this.#hashes.length) {
      this.#words = doubled(this.#words);
      this.#hashes = doubled(this.#hashes);
      this.#nextAtPosition = doubled(this.#nextAtPosition);
      this.#relevant = doubled(this.#relevant);
    }
    this.#relevant.fill(-1, this.#count * this.#classWords, (this.#count + 1) * this.#classWords);
    const base = this.#count * this.#width;
    for (let i = 0; i < this.#width; i++) this.#words[base + i] = words[i];
    this.#hashes[this.#count] = hash;
    this.#nextAtPosition[this.#count] = -1;
    return this.#count++;
  }
}
