/** Decides whether the refusal of an action is a proper answer, given what else has happened to the action's key. */
import type { Key } from 'knossos-js';
import { soundsLikeDamage, soundsLikeDuplicate, soundsLikeTooLate } from '../../support/error-kinds.ts';
import type { Probe } from '../../workload.ts';
import { StatusError, type Exchanges } from './exchanges.ts';
import { isNotApplied, isRoutine, Refused } from './outcomes.ts';

/** The statuses with which an application locks a user out. */
const LOCKED_OUT: readonly unknown[] = [401, 403, 423];
/** The statuses with which an application says that another request for the same key is in progress. */
const IN_PROGRESS: readonly unknown[] = [409, 423, 425];
/** The statuses with which an application says that a key does not exist. */
const MISSING: readonly unknown[] = [404, 410];
/** The statuses that object to the request itself, so that other calls on its key cannot be their reason. */
const BAD_REQUEST: readonly unknown[] = [401, 405, 406, 407, 411, 413, 414, 415, 421, 426, 431];

/** The other calls that a key has had, apart from the prerequisites of an action. */
export interface OtherCalls {
  /** True if the same action has been called on the key before. */
  readonly hasCopy: boolean;
  /** True if other actions have been called on the key, or may be. */
  readonly hasRivals: boolean;
}

/** Returns whether a healthy application may refuse a call with this status and description. */
export const isNormalRefusal = (
  status: number,
  message: string,
  { hasCopy, hasRivals }: OtherCalls,
): boolean =>
  isRoutine(status) ||
  (hasRivals && !BAD_REQUEST.includes(status)) ||
  (hasCopy && (MISSING.includes(status) || soundsLikeDuplicate(message)));

/** Remembers the responses during the load, in order to judge those that old keys and sessions get at the end. */
export class EarlierResponses {
  /** For each action and key, whether the first call that reached the application got an error status. */
  readonly #wasRejected = new Map<string, boolean>();
  /** The statuses with which each action was refused before the first outage. */
  readonly #usual = new Set<string>();
  #hasSeenOutage = false;

  /** Records a call that has not succeeded. */
  add(action: string, key: Key, { failure, refusal, ended }: Exchanges): void {
    this.#hasSeenOutage ||= ended.some(({ status = Infinity }) => status >= 500);
    if (refusal && !this.#hasSeenOutage) this.#usual.add(`${action} ${refusal.status}`);
    const { cause } = Object(failure) as { readonly cause?: NodeJS.ErrnoException };
    const id = `${action} ${key}`;
    if (cause?.code !== 'ECONNREFUSED' && !this.#wasRejected.has(id))
      this.#wasRejected.set(
        id,
        ended.some(({ status = 0 }) => status >= 400),
      );
  }

  /**
   * Returns whether the error of a probe shows that an old key or session cannot be used at present. A correct application
   * may have let the key expire, and it may answer a retry with the error that the first call got. It may also refuse the
   * action because of a rival action on the same key.
   *
   * @param hasSucceeded whether the action has succeeded on this key. The probe then only shows whether the application
   * accepts duplicates, so it may be refused.
   */
  isStuck(
    error: unknown,
    { failure, refusal, lastStatus, statuses }: Exchanges,
    { action, oldKey, isRetry }: Probe,
    { hasSucceeded, hasRivals }: { readonly hasSucceeded: boolean; readonly hasRivals: boolean },
  ): boolean {
    if (soundsLikeDamage(String(error))) return true;
    // The action may also have declared a refusal after one of its requests failed.
    if (isNotApplied(error) && !(error instanceof Refused)) return false;
    const wereAccepted = failure === undefined && statuses.values().every((status) => status < 400);
    // Without any response, the error comes from the action's own driver, whose connection may simply be old.
    if (wereAccepted) return statuses.size > 0 || (oldKey !== undefined && !isRetry);
    const isServerError = failure instanceof StatusError && failure.status >= 500;
    if (oldKey === undefined) return isServerError || LOCKED_OUT.includes(refusal?.status);
    if (hasSucceeded) return failure !== undefined;
    const isRefusedWrongly = refusal !== undefined && !hasRivals && !this.#isProper(action, refusal);
    if (!isRetry) return failure !== undefined || isRefusedWrongly;
    if (IN_PROGRESS.includes(lastStatus)) return true;
    return (
      !this.#wasRejected.get(`${action} ${oldKey}`) &&
      (isServerError || (isRefusedWrongly && !isRoutine(refusal.status)))
    );
  }

  /** Returns whether a refusal says that a key has expired, or is a conflict that no outage has caused. */
  #isProper(action: string, { status, message }: StatusError): boolean {
    if (status !== 409 && status !== 412) return status === 410;
    return !this.#hasSeenOutage || this.#usual.has(`${action} ${status}`) || soundsLikeTooLate(message);
  }
}
