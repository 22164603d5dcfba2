import type { Pieces } from '../source.ts';

/** Presents a string as if it were a file that is read in chunks of `length` bytes. All chunks share one buffer. */
export function inPieces(text: string, length: number): Pieces {
  const bytes = new TextEncoder().encode(text);
  const piece = new Uint8Array(length);
  return {
    bytes: bytes.length,
    *[Symbol.iterator]() {
      for (let from = 0; from < bytes.length; from += length) {
        const part = bytes.subarray(from, from + length);
        piece.set(part);
        yield piece.subarray(0, part.length);
      }
    },
  };
}
