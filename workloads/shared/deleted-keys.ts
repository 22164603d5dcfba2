import type { Random } from '../../harness/random.ts';
import { spread } from './final-reads.ts';

/** The maximum number of deleted keys that the final phase reads. */
const FINAL_KEYS = 100;
/**
 * After this many keys, which take about half a million operations, deletes become {@link SLOWDOWN} times as rare.
 * Labrys must remember every key, and most keys of a long test would otherwise be deleted ones.
 */
const MANY_KEYS = 10_000;
const SLOWDOWN = 10;
const STEPS = ['write', 'read', 'delete', 'read'] as const;

/**
 * Schedules operations on special keys that are written once, deleted a little later, and from then on only read. If a
 * deleted value ever comes back, these reads reveal it. Confining deletes to these keys keeps checking fast: their
 * histories are short, and the other keys still have unique values, which the fastest checks require.
 *
 * ```
 *   d1   write ───────── delete  read ──────── read ──── ⋯ final read
 *   d2            write ───────── delete  read ───────── ⋯ final read
 * ```
 *
 * Until a delete has succeeded, only `d0` is deleted and no random numbers are consumed. A client that does not support
 * deletes therefore gets the same operations as it would if deletes were disabled.
 */
export class DeletedKeys {
  /**
   * This class schedules one operation for every `#interval` operations that the workload generates. The interval is
   * shorter at the start of a run, so that some keys are deleted before the first fault.
   */
  readonly #interval: number;
  /** Counts down the calls to `next` until this class schedules its next operation. */
  #due: number;
  #steps: number | undefined;

  /** @param share the ratio of deletes to all other operations. */
  constructor(share: number) {
    this.#interval = 1 + Math.ceil(1 / (STEPS.length * share));
    this.#due = share > 0 ? 2 : Infinity;
  }

  /**
   * Starts the regular cycle of writing, reading and deleting keys. Call this method when a delete has succeeded, which
   * shows that the client supports deletes.
   */
  begin(): void {
    if (this.#steps === undefined) [this.#steps, this.#due] = [STEPS.length, 1];
  }

  /** Returns the write, read or delete that is due in this turn of the generator, if any. */
  next(random: Random): { readonly f: (typeof STEPS)[number]; readonly key: string } | undefined {
    if (--this.#due > 0) return undefined;
    this.#due = Math.min(this.#interval, 1 + Math.floor((this.#steps ?? Infinity) / STEPS.length));
    if (this.#steps === undefined) return { f: 'delete', key: keyOf(0) };
    if (this.#steps >= MANY_KEYS * STEPS.length) this.#due *= SLOWDOWN;
    const [latest, step] = [Math.floor(this.#steps / STEPS.length), this.#steps++ % STEPS.length];
    const number = step === 0 ? latest : step === 1 ? random.below(latest) : latest - 1;
    return { f: STEPS[step] as (typeof STEPS)[number], key: keyOf(number) };
  }

  /** Returns a sample of the deleted keys, spread evenly over the whole run. */
  sample(): readonly string[] {
    return spread(Math.floor((this.#steps ?? 0) / STEPS.length), FINAL_KEYS).map(keyOf);
  }
}

const keyOf = (number: number): string => `d${number}`;
