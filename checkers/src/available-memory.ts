/** Returns the memory that this process can still use, in bytes, or `undefined` in browsers. */
export function availableMemory(): number | undefined {
  const { process } = globalThis as { readonly process?: { availableMemory?(): number } };
  return process?.availableMemory?.();
}
