import type { Evidence } from '../../../harness/fault.ts';
import { confirmed, indeterminate, messageOf } from '../evidence.ts';

/** Limits for the description of the evidence. */
const SHOWN = { effects: 8, problems: 3, characters: 280 } as const;

/** What the probes have observed during a scenario. */
export class Observations {
  readonly #effects: string[] = [];
  readonly #problems: string[] = [];
  readonly #running: Promise<void>[] = [];
  #wasTooShort = false;

  /** A probe has seen these effects, such as `n1 dead`. */
  saw(...effects: readonly string[]): void {
    this.#effects.push(...effects);
  }

  /** A probe has not seen the effect of a step. */
  missed(reason: string): void {
    this.#problems.push(reason);
  }

  /** A step was undone while its probe was running, so the probe says nothing. */
  cameTooLate(): void {
    this.#wasTooShort = true;
  }

  /** Let a probe run while the scenario continues, and pass its result to `onResult`. */
  inBackground<T>(probe: Promise<T>, onResult: (result: T) => void): void {
    this.#running.push(
      probe.then(onResult, (error: unknown) => this.missed(`the probe failed: ${messageOf(error)}`)),
    );
  }

  /** Resolves when all probes in the background have ended. */
  settled(): Promise<unknown> {
    return Promise.all(this.#running);
  }

  /** @param wasCutShort whether the time for faults has ended during the scenario */
  evidence(wasCutShort: boolean): Evidence {
    if (this.#problems.length > 0) return indeterminate(this.#problems.slice(0, SHOWN.problems).join('; '));
    if (this.#effects.length === 0)
      return this.#wasTooShort || wasCutShort
        ? { outcome: 'skipped', reason: 'it was over before a probe could see an effect' }
        : indeterminate('no probe saw an effect');
    const some = [...new Set(this.#effects)].slice(0, SHOWN.effects);
    while (some.length > 1 && some.join(', ').length > SHOWN.characters) some.pop();
    return confirmed(`probed: ${some.join(', ')}`);
  }
}
