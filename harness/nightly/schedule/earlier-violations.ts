import type { Symptom } from '../../record/result.ts';
import type { Absence } from '../../report/trend/absence.ts';
import { SeedSet } from '../../report/trend/seed-set.ts';
import type { SignatureState } from '../../report/trend/signature-states.ts';
import { isSameRun, showsAgain, type TrendLine } from '../../report/trend/trend.ts';

/**
 * Tracks the violations that were still unfixed when a nightly run began, and whether each has reappeared since then.
 * Tests are identified by their command lines.
 */
export class EarlierViolations {
  readonly #states: readonly SignatureState[];
  readonly #usedSeeds: ReadonlyMap<string, SeedSet>;
  readonly #tonight: TrendLine[] = [];

  constructor(states: readonly SignatureState[]) {
    this.#states = states;
    const byTest = Map.groupBy(
      states.flatMap(({ open }) => open),
      ({ last }) => last.test,
    );
    this.#usedSeeds = new Map(
      [...byTest].map(([test, open]) => [test, new SeedSet(open.flatMap(({ usedSeeds }) => usedSeeds))]),
    );
  }

  /** Registers a run that is part of this nightly run. */
  add(line: TrendLine): void {
    this.#tonight.push(line);
  }

  /** Returns true if the violation with this signature has not appeared in this nightly run so far. */
  isAbsent(signature: string): boolean {
    const last = this.#states.find((state) => state.signature === signature && state.kind !== 'fixed')?.last;
    return !this.#tonight.some((line) => showsAgain(line, signature, last));
  }

  /** Returns whether a run of a test in this nightly run has shown a symptom as the same known problem. */
  hasShown(test: string, { name, known }: Symptom): boolean {
    const isSame = (other: Symptom): boolean => other.name === name && other.known?.reason === known?.reason;
    return this.#tonight.some((line) => line.test === test && line.symptoms?.some(isSame));
  }

  /** Returns the earlier violations of a test that have not appeared in this nightly run so far. */
  absentFrom(test: string): readonly Absence[] {
    return this.#states.flatMap(({ signature, open }) =>
      open.filter(({ last }) => last.test === test && this.isAbsent(signature)),
    );
  }

  /** Returns the signatures of a test's violations, both earlier ones and those of this nightly run. */
  signaturesOf(test: string): readonly string[] {
    return [
      ...this.#states.flatMap(({ signature, open }) =>
        open.some(({ last }) => last.test === test) ? signature : [],
      ),
      ...this.#tonight.flatMap((line) => (line.test === test && line.signatures) || []),
    ];
  }

  /** Returns how many times this nightly run has repeated an earlier run. */
  repetitionsOf(earlier: TrendLine): number {
    return this.#tonight.filter((line) => isSameRun(line, earlier)).length;
  }

  /**
   * Returns the first unused seed, starting at `seed`. A seed counts as used if the test has already been run with it
   * to check whether an earlier violation is fixed.
   */
  firstUnused(test: string, seed: number): number {
    return this.#usedSeeds.get(test)?.firstUnused(seed) ?? seed;
  }
}
