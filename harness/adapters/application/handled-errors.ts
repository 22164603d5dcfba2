import type { Exchanges, StatusError } from './exchanges.ts';

/**
 * The number of a function's first calls that show which refusals are a part of its normal course. An invariant sends
 * few requests before the first fault.
 */
const FIRST_CALLS = { action: 5, invariant: 1 };
/** A refusal that the first calls did not get is an error once this many calls in a row have got one. */
const CALLS_IN_ROW = 10;

/**
 * Brings the errors that a function has handled or ignored into the history, where they need an explanation. Retries
 * and fallbacks would otherwise hide an application that has not recovered.
 */
export class HandledErrors {
  readonly #thrown = new Set<string>();
  readonly #functions = new Map<string, { calls: number; readonly usual: Set<number> }>();
  /** For each function and replica, the number of calls in a row that have got an unusual refusal. */
  readonly #inRow = new Map<string, number>();

  /**
   * Notes a successful call of a function, and returns the error that it has hidden, if any. A function may expect a
   * status such as 404, so a refusal counts only if the function did not get it at first, and now gets it all the time.
   * An invariant may meet many missing keys in a row, so only the refusals that deny it access count.
   */
  note(
    kind: keyof typeof FIRST_CALLS,
    name: string,
    via: string | undefined,
    exchanges: Exchanges,
  ): StatusError | undefined {
    if (exchanges.statuses.size === 0) return undefined;
    const refusals = exchanges.refusals.filter(
      ({ status }) => kind === 'action' || status === 401 || status === 403,
    );
    const seen = this.#functions.get(name) ?? { calls: 0, usual: new Set() };
    this.#functions.set(name, seen);
    if (++seen.calls <= FIRST_CALLS[kind]) for (const { status } of refusals) seen.usual.add(status);
    const unusual = refusals.find(({ status }) => !seen.usual.has(status));
    const inRow = unusual ? (this.#inRow.get(`${name} ${via}`) ?? 0) + 1 : 0;
    this.#inRow.set(`${name} ${via}`, inRow);
    return exchanges.serverError ?? (inRow >= CALLS_IN_ROW ? unusual : undefined);
  }

  /**
   * Throws the hidden error of a call in the final phase, which then repeats the call. The repetition, which has the same
   * `identity`, is left alone, so that the phase can end even if the errors are frequent and expected.
   */
  rethrow(identity: readonly unknown[], error: StatusError | undefined): void {
    const id = JSON.stringify(identity);
    if (this.#thrown.delete(id) || error === undefined) return;
    this.#thrown.add(id);
    throw error;
  }
}
