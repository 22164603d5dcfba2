/**
 * Defines how the page's columns of integers are encoded before they are compressed with deflate.
 *
 * ```
 *   numbers        1000  1003  1001  1300
 *   differences    1000     3    −2   299
 *   without sign   2000     6     3   598      0, −1, 1, −2 … become 0, 1, 2, 3 …
 *   bytes           208     6     3    86      the lowest of each number,
 *                     7     0     0     2      then the next of each, as far as any number has one
 * ```
 *
 * Adjacent numbers are similar, so most of the high bytes are equal. When they are grouped like this, they compress
 * to almost nothing.
 */

/**
 * The largest magnitude that can be encoded. Up to this limit, twice the difference between two numbers is an exact
 * integer that fits in 7 bytes. In microseconds, it amounts to 71 years.
 */
const LIMIT = 2 ** 51;

/**
 * Encodes integers between −2⁵¹ and 2⁵¹ in linear time. Other numbers are rounded and clamped to that range, and `NaN`
 * becomes 0, so that they cannot corrupt the numbers that follow.
 */
export function encodeColumn(numbers: ArrayLike<number>): Uint8Array {
  const { length } = numbers;
  const bytes = new Uint8Array(7 * length);
  let groups = 0;
  for (let i = 0, previous = 0; i < length; i++) {
    let number = numbers[i] as number;
    if ((number | 0) !== number) number = Math.max(-LIMIT, Math.min(LIMIT, Math.round(number || 0)));
    const difference = number - previous;
    if (difference === 0) continue;
    previous = number;
    let rest = difference < 0 ? -2 * difference - 1 : 2 * difference;
    let group = 0;
    for (; rest >= 2 ** 31; rest = Math.floor(rest / 256)) bytes[group++ * length + i] = rest & 255;
    // Shifts are much faster than divisions, but work only on 32 bits.
    for (let low = rest | 0; low > 0; low >>= 8) bytes[group++ * length + i] = low;
    if (group > groups) groups = group;
  }
  return bytes.subarray(0, groups * length);
}

/**
 * Decodes the result of {@link encodeColumn} into the array `into`, which must have the length of the column. Returns
 * that array.
 */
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
