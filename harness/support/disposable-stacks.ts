import { createRequire } from 'node:module';

// `build.ts` writes this file.
if (!('AsyncDisposableStack' in globalThis)) createRequire(import.meta.url)('../../node-22.cjs');

/** The classes that belong to `using`. In the package, all code takes them from here, because Node 22 lacks them. */
export const { AsyncDisposableStack, DisposableStack, SuppressedError } = globalThis;
