/** The SHA-256 digest of some data. Most commands need none, so `node:crypto` is loaded by the first call. That takes 10 ms. */
export const sha256 = (data: string | Uint8Array, encoding: 'hex' | 'base64' = 'hex'): string =>
  process.getBuiltinModule('node:crypto').hash('sha256', data, encoding);
