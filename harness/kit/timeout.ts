import { Unreachable, type Clock } from './kit.ts';

/**
 * Resolves like `promise`, or rejects with {@link Unreachable} after `ms` milliseconds. The outcome is
 * unknown by then.
 */
export function withTimeout<T>(clock: Clock, ms: number, operation: string, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(ms, () => reject(new Unreachable(`${operation} took longer than ${ms} ms`)));
    promise.then(resolve, reject).finally(() => timer.cancel());
  });
}
