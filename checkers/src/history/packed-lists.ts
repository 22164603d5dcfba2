/**
 * # Lists as numbers
 *
 * The steps of a million transactions take a gigabyte as arrays, and 100 MB as the codes of their parts. A list
 * is its length, and then its elements. A list in a list is in the same place, with a length that no code has:
 *
 * ```
 *   [["append", 8, 1], ["r", 7, null]]     2  ⟨3⟩ "append" 8 1  ⟨3⟩ "r" 7 null
 * ```
 *
 * Each list begins at a multiple of {@link ALIGNMENT}, so that its code can be its position.
 */

/** The code of the list at position `p` is `FIRST_LIST + p / ALIGNMENT`. */
export const FIRST_LIST: number = 2 ** 30 + 2 ** 29;
const ALIGNMENT = 4;
/** Added to the length of a list in a list. The codes of values are greater, except that of no value, which is less. */
const NESTED = -(2 ** 31) + 1;
const NESTED_END = -(2 ** 30);
/** The first code that is not the integer itself. */
const FIRST_ENTRY = 2 ** 30;

/** Builds packed lists. Between `begin` and `end`, `add` adds elements, and `open` and `close` enclose those of a list. */
export class ListPacker {
  #words: Int32Array = new Int32Array(1024);
  #length = 0;
  #begin = 0;
  #expected = 0;

  /** Prepares for lists of about this length together. Memory is used only for lists that are added. */
  expect(words: number): void {
    this.#expected = Math.ceil(words);
  }

  get length(): number {
    return this.#length;
  }

  begin(): void {
    this.#length = Math.ceil(this.#length / ALIGNMENT) * ALIGNMENT;
    this.#begin = this.open();
  }

  add(code: number): void {
    // `begin` may have skipped the end.
    if (this.#length >= this.#words.length) this.#grow();
    this.#words[this.#length++] = code;
  }

  /** Begins a list. Returns its position, for `close`. */
  open(): number {
    this.add(0);
    return this.#length - 1;
  }

  /** Ends a list with this number of elements. */
  close(position: number, elements: number): void {
    this.#words[position] = NESTED + elements;
  }

  /** Ends the list that `begin` began. Returns its code. */
  end(elements: number): number {
    this.#words[this.#begin] = elements;
    return FIRST_LIST + this.#begin / ALIGNMENT;
  }

  /** Removes the list that `begin` began. */
  cancel(): void {
    this.#length = this.#begin;
  }

  finish(): Int32Array | undefined {
    return this.#length === 0 ? undefined : this.#words.subarray(0, this.#length);
  }

  #grow(): void {
    const larger = new Int32Array(sharedBuffer(4 * Math.max(2 * this.#length, this.#expected)));
    larger.set(this.#words);
    this.#words = larger;
  }
}

/** Restores the list with a code. `entries` is the dictionary of its elements. */
export function unpackList(words: Int32Array, code: number, entries: readonly unknown[]): unknown[] {
  position = (code - FIRST_LIST) * ALIGNMENT + 1;
  return elements(words, words[position - 1], entries);
}

/** The next word. It is here because nested lists continue where their elements end, and this is the fastest way. */
let position = 0;

function elements(words: Int32Array, length: number, entries: readonly unknown[]): unknown[] {
  // `push` would reserve memory for 16 elements.
  // oxlint-disable-next-line unicorn/no-new-array
  const list = new Array<unknown>(length);
  for (let i = 0; i < length; i++) {
    const word = words[position++];
    if (word < NESTED_END) list[i] = elements(words, word - NESTED, entries);
    else list[i] = word < FIRST_ENTRY ? word : entries[word - FIRST_ENTRY];
  }
  return list;
}

/** Allocates shared memory if available, otherwise an ordinary buffer. */
export function sharedBuffer(bytes: number): ArrayBufferLike {
  // Browsers without cross-origin isolation have no shared memory. There, sending a table to a worker copies
  // it.
  return typeof SharedArrayBuffer === 'undefined' ? new ArrayBuffer(bytes) : new SharedArrayBuffer(bytes);
}
