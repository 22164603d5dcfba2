import { setFlagsFromString } from 'node:v8';

/**
 * Run all pending microtasks, including those that they queue, before returning. So a node's `await`s
 * continue at the virtual time at which they were resolved, and no other code runs in between. It takes about
 * 10 ns; `await setImmediate` takes 900 ns.
 *
 * It works only outside of a microtask, see {@link fromEventLoop}. It uses an undocumented V8 function. If
 * that is missing, this is undefined, and {@link nextLoopTurn} does the same more slowly. A test compares the
 * results of both.
 */
export const drainMicrotasks: (() => void) | undefined = (() => {
  try {
    // The flag stays set, because V8 discards the code of functions that are not used for some time, and compiles
    // them again when they are called.
    setFlagsFromString('--allow-natives-syntax');
    // oxlint-disable-next-line typescript/no-implied-eval -- the only way to name one of V8's own functions
    return new Function('%PerformMicrotaskCheckpoint()') as () => void;
  } catch {
    return undefined;
  }
})();

// Saved before `forbidNondeterminism` replaces it.
const realSetImmediate = setImmediate;

/** Call `callback` from the event loop, not from a microtask, and resolve with its result. */
export function fromEventLoop<T>(callback: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    realSetImmediate(() => {
      try {
        resolve(callback());
      } catch (error) {
        reject(error as Error);
      }
    });
  });
}

/** Resolves in the next turn of the event loop, after all pending microtasks. */
export const nextLoopTurn = (): Promise<void> => new Promise((resolve) => realSetImmediate(resolve));
