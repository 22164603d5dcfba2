/** A copy of a column with room for as many entries again. */
export function doubled<T extends Int32Array | Uint8Array>(from: T): T {
  const to = new (from.constructor as new (length: number) => T)(Math.max(16, from.length * 2));
  to.set(from);
  return to;
}
