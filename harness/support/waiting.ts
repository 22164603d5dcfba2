/** Keeps track of what Labrys is waiting for while it prepares a run, so that the progress view can say so. */
// The global `performance` is not available while a simulation is running.
import { performance } from 'node:perf_hooks';

export interface Wait {
  /** A phrase that completes "waiting for", such as `the nodes to start`. */
  readonly what: string;
  /** The time at which the wait began, according to `performance.now()`. */
  readonly since: number;
}

const waits = new Set<Wait>();

/** Records that Labrys is waiting for something, until the result is disposed. See {@link Wait.what}. */
export function waitingFor(what: string): Disposable {
  const wait = { what, since: performance.now() };
  waits.add(wait);
  return { [Symbol.dispose]: () => void waits.delete(wait) };
}

/** Returns the wait that began most recently, which is usually a step of the earlier ones. */
export const currentWait = (): Wait | undefined => [...waits].at(-1);
