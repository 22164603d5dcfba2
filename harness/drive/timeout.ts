import { ExpectedError } from '../errors.ts';
import { soundsLikeDamage } from '../support/error-kinds.ts';
import { isMistake, withCauses } from '../support/inspect-error.ts';
import { locationOf } from '../support/source-location.ts';
import type { Time } from '../time.ts';

/**
 * Runs `work` with a timeout. The signal passed to `work` is aborted after `ms` milliseconds, or when `parent` is
 * aborted. The returned promise then rejects with the signal's reason even if `work` ignores the signal, and any later
 * result of `work` is discarded.
 */
export function withTimeout<T>(
  time: Time,
  ms: number,
  parent: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    parent?.throwIfAborted();
    const controller = new AbortController();
    const end = (): void => {
      timer.cancel();
      parent?.removeEventListener('abort', giveUp);
    };
    const giveUp = (): void => {
      end();
      const reason = parent?.aborted
        ? (parent.reason as Error)
        : new ExpectedError(`gave up after ${Math.round(ms)} ms`);
      reject(reason);
      controller.abort(reason);
    };
    const timer = time.after(ms, giveUp);
    parent?.addEventListener('abort', giveUp);
    const result = new Promise<T>((settle) => settle(work(controller.signal)));
    result.then(end, end);
    result.then(resolve, reject);
  });
}

/**
 * Returns the message of an error. The error code of its cause is appended if the message omits it, as the errors from
 * `fetch` do. So is any code or message among its causes that reports damaged data.
 */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const damage = withCauses(error)
    .flatMap(({ message, code }) => [message, code])
    .filter((text) => typeof text === 'string')
    .find(soundsLikeDamage);
  if (damage !== undefined && damage !== error.message) return `${error.message}: ${damage}`;
  const { code } = Object(error.cause) as Partial<NodeJS.ErrnoException>;
  return code === undefined || error.message.includes(code) ? error.message : `${error.message}, ${code}`;
}

/**
 * Like {@link messageOf}, but if the error is caused by a bug in the user's code, it also appends the source location,
 * such as `(my-system.ts:20:5)`.
 */
export function explain(error: unknown): string {
  const location = isMistake(error) ? locationOf(error) : undefined;
  return location === undefined ? messageOf(error) : `${messageOf(error)} (${location})`;
}
