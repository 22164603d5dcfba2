import type { Key } from 'knossos-js';

/** The number of recent writes from which the current share of successes is computed. */
const WINDOW = 50;
/** Writes have not recovered while their share of successes is this many times lower than before the faults. */
const DECLINE = 4;
/** The failures on a key are not a coincidence if their chance before the faults would have been less than this. */
const UNLIKELY = 1e-6;

/** The writes to one key that have failed since the faults were healed. Times are in nanoseconds. */
interface Series {
  failures: number;
  /** The time at which the latest of them was invoked. */
  lastAt: number;
  error: string;
}

/**
 * Notices if writes keep failing after the faults although some of them succeed. A single refusal needs no explanation,
 * so nothing else would reveal a key that stays locked, or a pool that has lost most of its connections.
 */
export class RefusedWrites {
  /** Both counts begin at 1, so that a few writes do not make either outcome look impossible. */
  readonly #beforeFaults = { ok: 1, failed: 1 };
  /** The keys that have been written successfully, each with the time of the latest such write. */
  readonly #writtenAt = new Map<Key, number>();
  #healedAt = -Infinity;
  /** The keys that were written before the latest healing, and whose writes have all failed since. */
  readonly #failing = new Map<Key, Series>();
  /** The errors of the latest writes since the latest healing. A success is represented by `undefined`. */
  #recent: (string | undefined)[] = [];

  /** Records the outcome of a write, which is a success unless `error` is given. */
  add(key: Key | undefined, invokedAt: number, error: string | undefined, hadFaults: boolean): void {
    if (!hadFaults) this.#beforeFaults[error === undefined ? 'ok' : 'failed']++;
    else if (invokedAt >= this.#healedAt && this.#recent.push(error) > WINDOW) this.#recent.shift();
    if (key === undefined) return;
    if (error === undefined) {
      this.#writtenAt.set(key, invokedAt);
      this.#failing.delete(key);
    } else if (invokedAt >= this.#healedAt && (this.#writtenAt.get(key) ?? Infinity) < this.#healedAt)
      this.#failing.set(key, {
        failures: (this.#failing.get(key)?.failures ?? 0) + 1,
        lastAt: invokedAt,
        error,
      });
  }

  /** Sets the time at which a fault was last healed, and forgets the failures from before that. */
  healed(time: number): void {
    if (time === this.#healedAt) return;
    this.#healedAt = time;
    this.#failing.clear();
    this.#recent = [];
  }

  /** Returns whether more load is needed to see if writes recover. Keys that were last tried before `since` do not count. */
  areInDoubt(since: number): boolean {
    return (
      this.#hasDeclined ||
      this.#failing.values().some(({ failures, lastAt }) => failures > 1 && lastAt >= since)
    );
  }

  /** Describes the writes that have not recovered, if any. A key counts only if it still failed at the time `since`. */
  problem(since: number): { readonly what: string; readonly error: string | undefined } | undefined {
    for (const [key, { failures, lastAt, error }] of this.#failing)
      if (lastAt >= since && failures >= 10 && (1 - this.#usualShare) ** failures < UNLIKELY)
        return { what: `all ${failures} writes to ${key} failed`, error };
    if (!this.#hasDeclined || this.#recent.length < WINDOW) return undefined;
    const errors = this.#recent.filter((error) => error !== undefined);
    return { what: `${errors.length} of the last ${WINDOW} writes still failed`, error: errors.at(-1) };
  }

  get #usualShare(): number {
    const { ok, failed } = this.#beforeFaults;
    return ok / (ok + failed);
  }

  get #hasDeclined(): boolean {
    const successes = this.#recent.filter((error) => error === undefined).length;
    return this.#beforeFaults.ok > 10 && DECLINE * successes < this.#usualShare * this.#recent.length;
  }
}
