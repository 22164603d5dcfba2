import { doubled } from './doubled.ts';

/** A stack of fixed-width records of 32-bit words, for depth-first searches without recursion or objects. */
export class WordStack {
  readonly #width: number;
  #words: Int32Array;
  #length = 0;

  constructor(width: number) {
    this.#width = width;
    this.#words = new Int32Array(width * 16);
  }

  get bytes(): number {
    return 4 * this.#words.length;
  }

  push(words: Int32Array): void {
    const base = this.#length * this.#width;
    if (base + this.#width > this.#words.length) this.#words = doubled(this.#words);
    for (let i = 0; i < this.#width; i++) this.#words[base + i] = words[i];
    this.#length++;
  }

  /** Moves the top record into `words`. Returns `false` if the stack is empty. */
  pop(words: Int32Array): boolean {
    if (this.#length === 0) return false;
    const base = --this.#length * this.#width;
    for (let i = 0; i < this.#width; i++) words[i] = this.#words[base + i];
    return true;
  }
}
