import type { Block } from './source.ts';

/** Reads integers of up to 15 digits, in JSON's notation, four digits at a time. */
export class IntegerReader {
  /** The position after the integer that was read last, or −1 if there was none. */
  end = 0;
  #view: DataView = new DataView(new ArrayBuffer(0));

  open({ view }: Block): void {
    this.#view = view;
  }

  read(start: number): number {
    const view = this.#view;
    let at = start;
    let word = view.getInt32(at, true);
    const negative = (word & 0xff) === 0x2d;
    if (negative) word = view.getInt32(++at, true);
    const first = at;
    const isZero = (word & 0xff) === 0x30;
    let number = 0;
    // Four bytes are digits if their high halves are 3, and remain 3 when 6 is added.
    while ((word & HIGH) === DIGITS && ((word + 0x06060606) & HIGH) === DIGITS) {
      const pairs = (Math.imul(word & 0x0f0f0f0f, 2561) >>> 8) & 0x00ff00ff;
      number = number * 10_000 + (Math.imul(pairs, 6553601) >>> 16);
      at += 4;
      word = view.getInt32(at, true);
    }
    for (let digit = (word & 0xff) - 0x30; digit >= 0 && digit <= 9; digit = (word & 0xff) - 0x30) {
      number = number * 10 + digit;
      at++;
      word >>>= 8;
    }
    const digits = at - first;
    this.end = digits === 0 || digits > 15 || (isZero && (digits > 1 || negative)) ? -1 : at;
    return negative ? -number : number;
  }
}

/** The high halves of four bytes, and those of four digits. */
const HIGH = 0xf0f0f0f0 | 0;
const DIGITS = 0x30303030;

/** Four characters as the little-endian integer that a `DataView` reads. */
export function wordOf(text: string, from = 0): number {
  return [3, 2, 1, 0].reduce((word, i) => (word << 8) | (text.charCodeAt(from + i) || 0), 0);
}
