import { closeSync, openSync, readSync } from 'node:fs';

/** The greatest length of a span, plus one. A longer range takes several spans. The starts may go up to 2⁴⁰. */
const LIMIT = 2 ** 13;

/**
 * A list of ranges, such as the positions of lines in a file. Each range takes 8 bytes outside the JavaScript heap, and
 * a range that continues the previous one usually takes none.
 */
export class Spans {
  #packed = new Float64Array(16);
  #count = 0;
  #end = -1;
  #length = 0;

  /** Adds a range, which must not be empty. */
  add(start: number, length: number): void {
    if (start === this.#end && this.#length + length < LIMIT) {
      this.#packed[this.#count - 1]! += length;
      this.#length += length;
    } else
      for (let done = 0; done < length; done += this.#length) {
        this.#length = Math.min(LIMIT - 1, length - done);
        this.#push((start + done) * LIMIT + this.#length);
      }
    this.#end = start + length;
  }

  /** Adds a placeholder for the text that has this index in another list. See {@link textOf}. */
  addText(index: number): void {
    this.#push(-1 - index);
    this.#end = -1;
  }

  /** Returns a copy of the list, in a form that can be sent to a thread. Sorting it sorts the ranges by their starts. */
  packed(): Float64Array {
    return this.#packed.slice(0, this.#count);
  }

  #push(span: number): void {
    if (this.#count === this.#packed.length) {
      const larger = new Float64Array(Math.ceil(1.5 * this.#count));
      larger.set(this.#packed);
      this.#packed = larger;
    }
    this.#packed[this.#count++] = span;
  }
}

const startOf = (span: number): number => Math.floor(span / LIMIT);
const lengthOf = (span: number): number => span % LIMIT;

/** Returns every number that lies in one of the ranges, in the order of the list. */
export function numbersIn(spans: Float64Array): Int32Array {
  const numbers = new Int32Array(spans.reduce((sum, span) => sum + lengthOf(span), 0));
  let next = 0;
  for (const span of spans) for (let i = 0; i < lengthOf(span); i++) numbers[next++] = startOf(span) + i;
  return numbers;
}

const PIECE_BYTES = 2 ** 18;
/** Ranges are read together if the gap between them is at most this long, because a system call costs about as much. */
const GAP_BYTES = 4096;

/**
 * Returns the given ranges of a file, joined together, as a source for `readJsonl`. The ranges must be in ascending
 * order. Iterating throws if the file has become too short.
 *
 * @param texts the texts for which the list has placeholders
 */
export function textOf(
  path: string,
  spans: Float64Array,
  texts: readonly string[] = [],
): Iterable<Uint8Array> & { readonly bytes: number } {
  const textAt = (span: number): string => texts[-1 - span] as string;
  return {
    bytes: spans.reduce(
      (sum, span) => sum + (span < 0 ? Buffer.byteLength(textAt(span)) : lengthOf(span)),
      0,
    ),
    *[Symbol.iterator]() {
      using opened = new DisposableStack();
      const fd = opened.adopt(openSync(path, 'r'), closeSync);
      const buffer = Buffer.allocUnsafe(PIECE_BYTES);
      for (let i = 0; i < spans.length;) {
        if ((spans[i] as number) < 0) {
          yield Buffer.from(textAt(spans[i++] as number));
          continue;
        }
        const from = startOf(spans[i] as number);
        let [to, end] = [from, i];
        for (; end < spans.length; end++) {
          const span = spans[end] as number;
          if (span < 0 || startOf(span) > to + GAP_BYTES || startOf(span) + LIMIT > from + PIECE_BYTES) break;
          to = startOf(span) + lengthOf(span);
        }
        if (readSync(fd, buffer, 0, to - from, from) < to - from)
          throw new Error(`${path} was shortened while it was being read`);
        let filled = 0;
        for (; i < end; i++) {
          const [at, length] = [startOf(spans[i] as number) - from, lengthOf(spans[i] as number)];
          buffer.copyWithin(filled, at, at + length);
          filled += length;
        }
        yield buffer.subarray(0, filled);
      }
    },
  };
}
