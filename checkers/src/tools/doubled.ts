/** A copy of a column with room for as many entries again. */
export function doubled<T extends Int32Array | Uint8Array>(from: T): T {
  return resized(from, Math.max(16, from.length * 2));
}

/** A copy of a column with room for `length` entries. Throws a `RangeError` if it has more. */
export function resized<T extends Int32Array | Uint8Array | Float64Array>(from: T, length: number): T {
  const to = new (from.constructor as new (length: number) => T)(length);
  to.set(from);
  return to;
}
