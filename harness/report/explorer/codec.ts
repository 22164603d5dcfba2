/**
 * The encoding of every column of integers in the page, before it is deflated.
 *
 * ```
 *   numbers        1000  1003  1001  1300
 *   differences    1000     3    −2   299
 *   without sign   2000     6     3   598      0, −1, 1, −2 … become 0, 1, 2, 3 …
 *   bytes           208     6     3    86      the lowest of each number,
 *                     7     0     0     2      then the next of each, as far as any number has one
 * ```
 *
 * Neighbouring numbers are similar, so most higher bytes are equal. Grouped like this, they deflate to almost nothing.
 */

/** Up to this, twice a difference is an exact integer of 7 bytes. As microseconds, it is 71 years. */
const LIMIT = 2 ** 51;

/** Encodes integers between −2⁵¹ and 2⁵¹. Others become the nearest of these, and `NaN` 0, so that they spoil no later one. Linear. */
export function encodeColumn(numbers: ArrayLike<number>): Uint8Array {
  const { length } = numbers;
  const bytes = new Uint8Array(7 * length);
  let groups = 0;
  for (let i = 0, previous = 0; i < length; i++) {
    const number = Math.max(-LIMIT, Math.min(LIMIT, Math.round(numbers[i] || 0)));
    const difference = number - previous;
    let rest = difference < 0 ? -2 * difference - 1 : 2 * difference;
    for (let group = 0; rest > 0; group++, rest = Math.floor(rest / 256)) {
      bytes[group * length + i] = rest & 255;
      groups = Math.max(groups, group + 1);
    }
    previous = number;
  }
  return bytes.subarray(0, groups * length);
}

/** Decodes the result of {@link encodeColumn} into an array of the column's length, and returns that. */
export function decodeColumn<T extends Float64Array | Int32Array | Uint16Array | Uint8Array>(
  bytes: Uint8Array,
  into: T,
): T {
  const { length } = into;
  let number = 0;
  for (let i = 0; i < length; i++) {
    let unsigned = 0;
    for (let at = bytes.length - length + i; at >= 0; at -= length)
      unsigned = unsigned * 256 + (bytes[at] as number);
    into[i] = number += unsigned & 1 ? -(unsigned + 1) / 2 : unsigned / 2;
  }
  return into;
}
