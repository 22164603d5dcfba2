import type { Absence } from '../../report/trend/absence.ts';
import { SeedSet } from '../../report/trend/seed-set.ts';
import type { SignatureState } from '../../report/trend/signature-states.ts';
import type { TrendLine } from '../../report/trend/trend.ts';

/** The violations that were not fixed when a night began, and what the night has seen of them so far. Tests are named by their command lines. */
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

  /** Notes a run of this night. */
  add(line: TrendLine): void {
    this.#tonight.push(line);
  }

  /** Whether no run of this night has shown a signature. */
  isAbsent(signature: string): boolean {
    return !this.#tonight.some(({ signatures }) => signatures?.includes(signature));
  }

  /** The earlier violations of a test that no run of this night has shown. */
  absentFrom(test: string): readonly Absence[] {
    return this.#states.flatMap(({ signature, open }) =>
      open.filter(({ last }) => last.test === test && this.isAbsent(signature)),
    );
  }

  /** How often this night has run a test with a seed. */
  runsOf(test: string, seed: number): number {
    return this.#tonight.filter((line) => line.test === test && line.seed === seed).length;
  }

  /** The first seed from `seed` on that is new for all earlier violations of a test. */
  firstUnused(test: string, seed: number): number {
    return this.#usedSeeds.get(test)?.firstUnused(seed) ?? seed;
  }
}
