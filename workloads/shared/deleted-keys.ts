import type { Random } from '../../harness/random.ts';
import { spread } from './final-reads.ts';

/** The number of deleted keys that the final phase reads at most. */
const FINAL_KEYS = 100;
const STEPS = ['write', 'read', 'delete', 'read'] as const;

/**
 * Keys that are written once, deleted a little later, and then only read, so that a value can come back at any time. Their
 * histories are short, and the other keys keep their unique values, which the fastest checks need.
 *
 * ```
 *   d1   write ───────── delete  read ──────── read ──── ⋯ final read
 *   d2            write ───────── delete  read ───────── ⋯ final read
 * ```
 *
 * Until a delete has succeeded, only `d0` is deleted, and no random number is drawn. So a client without deletes gets the same
 * operations as if there were none.
 */
export class DeletedKeys {
  /** The number of turns between two steps. The first ones follow faster, so that some keys are deleted before the first fault. */
  readonly #interval: number;
  /** The number of turns until the next step. */
  #due: number;
  #steps: number | undefined;

  /** @param share the number of deletes for each other operation. */
  constructor(share: number) {
    this.#interval = 1 + Math.ceil(1 / (STEPS.length * share));
    this.#due = share > 0 ? 2 : Infinity;
  }

  /** A delete has succeeded. */
  begin(): void {
    if (this.#steps === undefined) [this.#steps, this.#due] = [STEPS.length, 1];
  }

  /** The step that is due in this turn, if any. */
  next(random: Random): { readonly f: (typeof STEPS)[number]; readonly key: string } | undefined {
    if (--this.#due > 0) return undefined;
    this.#due = Math.min(this.#interval, 1 + Math.floor((this.#steps ?? Infinity) / STEPS.length));
    if (this.#steps === undefined) return { f: 'delete', key: keyOf(0) };
    const [latest, step] = [Math.floor(this.#steps / STEPS.length), this.#steps++ % STEPS.length];
    const number = step === 0 ? latest : step === 1 ? random.below(latest) : latest - 1;
    return { f: STEPS[step] as (typeof STEPS)[number], key: keyOf(number) };
  }

  /** Keys from all of the run. */
  sample(): readonly string[] {
    return spread(Math.floor((this.#steps ?? 0) / STEPS.length), FINAL_KEYS).map(keyOf);
  }
}

const keyOf = (number: number): string => `d${number}`;
