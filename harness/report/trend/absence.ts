/** Decides when a violation has been absent from a test for long enough to be considered fixed. */
import { standingOf } from '../../record/signature.ts';
import { plural } from '../format.ts';
import { SeedSet, sizeOf, type SeedRange } from './seed-set.ts';
import { isSameRun, knownAs, showsAgain, type TrendLine } from './trend.ts';

/**
 * If it took n runs on average to find a violation, it must be absent from at least `FACTOR` × n runs before it counts
 * as fixed.
 */
const FACTOR = 5;
/**
 * A violation counts as fixed only after at least this many runs without it, even if it was found quickly, because that
 * may have been luck. A bug that appears in one run out of ten has a 1 in 200 chance of being missed by 50 runs. The
 * minimum is lower for real nodes, because their runs take much longer.
 */
const FEWEST = { simulated: 50, real: 10 } as const;
/** How many times the seed of a violation is run again, if the runtime is not deterministic. */
export const REPLAYS = 3;
/**
 * The number of earlier nights that Labrys considers when it estimates how hard a violation is to find. An earlier
 * night matters for this estimate if it tested the same code and missed the violation.
 */
export const EARLIER_NIGHTS = 20;

/**
 * After a test has shown a violation, this record counts the later runs in which the violation is absent. The counts
 * determine when the violation is considered fixed. In a swarm, each simulated test counts as one run.
 */
export interface Absence {
  /** The last run that showed the violation. */
  readonly last: TrendLine;
  /** The average number of tests that it took to find the violation. */
  readonly toFind: number;
  /** How many tests have reached a verdict since the violation was last seen, counting only tests with new seeds. */
  readonly fresh: number;
  /**
   * The value that {@link fresh} must reach before the violation counts as fixed. In other words, the violation must be
   * absent from this many tests with new seeds.
   */
  readonly needed: number;
  /** Whether the seed that last triggered the violation has since been rerun without reproducing it. */
  readonly isSeedRepeated: boolean;
  /** The seeds that have already been tried, and therefore do not count as new. */
  readonly usedSeeds: readonly SeedRange[];
}

/** Returns how many tests with new seeds must pass, if it took `toFind` tests on average to find the violation. */
export const runsToConfirmFix = (toFind: number, isSimulated: boolean): number =>
  Math.max(FACTOR * toFind, isSimulated ? FEWEST.simulated : FEWEST.real);

export const isFixed = ({ fresh, needed, isSeedRepeated }: Absence): boolean =>
  isSeedRepeated && fresh >= needed;

/**
 * Of several violations that are no longer appearing, returns the record for the one that needs the most additional
 * runs to count as fixed.
 */
export const hardestOf = (absences: readonly Absence[]): Absence | undefined =>
  absences.toSorted((a, b) => b.needed - b.fresh - (a.needed - a.fresh))[0];

/**
 * Describes how many tests it took to find a violation, how many have not shown it since, and what is still needed
 * before it counts as fixed.
 */
export function describeAbsence(absence: Absence): string {
  const { last, toFind, fresh, needed } = absence;
  const numbers = `It took ${plural(toFind, 'test')} to find, and has not appeared in ${plural(fresh, 'test')} with new seeds since then.`;
  if (isFixed(absence)) return numbers;
  return fresh < needed
    ? `${numbers} It will count as fixed after ${plural(needed, 'such test')}.`
    : `${numbers} It will count as fixed once seed ${last.seed}, which showed it, also passes.`;
}

/**
 * Counts the tests that do and do not show one kind of violation, which is identified by its signature. Counting starts
 * with the nightly run in which the violation first appeared.
 */
export class Tally {
  readonly #signature: string;
  readonly #used = new SeedSet();
  #last: TrendLine;
  /**
   * `#tried` counts the tests that had run by the end of the night on which the violation was last seen. `#shown`
   * counts how many of those tests showed it.
   */
  #tried = 0;
  #shown = 0;
  #fresh = 0;
  #isSeedRepeated = false;
  #isSimulated = false;

  /**
   * Starts counting the tests for one kind of violation, which `signature` identifies.
   *
   * @param first the first run that showed the violation. The first call of `add` must pass the runs from the same
   * night.
   * @param earlier the runs of the same test on earlier nights, with one list per night
   */
  constructor(signature: string, first: TrendLine, earlier: readonly (readonly TrendLine[])[]) {
    this.#signature = signature;
    this.#last = first;
    // If an earlier nightly run tested the same code, the bug was already there. Count its tests as failed attempts to
    // find the violation.
    const isMiss = (line: TrendLine): boolean =>
      line.commit === first.commit && line.version === first.version && !this.#shows(line);
    if (first.commit !== undefined)
      for (const runs of earlier) if (runs.every(isMiss)) this.#tried += this.#count(runs).tests;
  }

  /** Adds the test's results from one more night to the tally. Nights must be added in chronological order. */
  add(runs: readonly TrendLine[]): void {
    const { tests, shown } = this.#count(runs);
    const showing = runs.filter((line) => this.#shows(line));
    const last = showing.findLast((line) => !knownAs(line, this.#signature)) ?? showing.at(-1);
    this.#isSimulated ||= runs.some(({ simulatedTests }) => simulatedTests !== undefined);
    if (last === undefined) {
      this.#fresh += tests;
      this.#isSeedRepeated ||= runs.some((line) => repeats(line, this.#last) && hasVerdict(line, runs));
      return;
    }
    // The violation has appeared again. Count the tests that missed it in the meantime as well, because they show how
    // rare it is.
    this.#tried += this.#fresh + tests;
    this.#shown += shown;
    [this.#last, this.#fresh, this.#isSeedRepeated] = [last, 0, false];
  }

  get absence(): Absence {
    const toFind = Math.max(1, Math.ceil(this.#tried / Math.max(1, this.#shown)));
    return {
      last: this.#last,
      toFind,
      fresh: this.#fresh,
      needed: runsToConfirmFix(toFind, this.#isSimulated),
      isSeedRepeated: this.#isSeedRepeated,
      usedSeeds: this.#used.ranges,
    };
  }

  #shows(line: TrendLine): boolean {
    return showsAgain(line, this.#signature, this.#last);
  }

  /**
   * Returns how many tests reached a verdict on one night, and how many of them showed the violation. Only tests with
   * new seeds are counted.
   */
  #count(runs: readonly TrendLine[]): { readonly tests: number; readonly shown: number } {
    let [tests, shown] = [0, 0];
    // A nightly run simulates many seeds in memory, and reruns a few of them to record them. Count the in-memory
    // simulations first, so that the recorded runs are recognized as reruns and are not counted twice.
    const searched = runs.findLast((line) => line.searched)?.searched;
    if (searched?.seeds.length) {
      const newShare =
        searched.seeds.reduce((sum, range) => sum + this.#used.add(range), 0) / sizeOf(searched.seeds);
      tests += Math.floor(newShare * (searched.tests - searched.undecided - searched.failed));
      shown += Math.floor(newShare * (searched.signatures[this.#signature] ?? 0));
    }
    for (const line of runs) {
      if (line.verdict === 'could-not-run') continue;
      // This run may be one test of a swarm. Its seed must stay unused, so that the swarm's other tests count.
      if (line.verdict === 'undecided' && standingOf(line) === 'known') continue;
      if (this.#used.add({ first: line.seed, count: 1 }) === 0 || line.verdict === 'undecided') continue;
      tests += line.simulatedTests ?? 1;
      if (!this.#shows(line)) continue;
      shown++;
      // The run may have been replayed with the same seed. Count each replay that missed the violation, because it
      // suggests that the violation is rare. Do not count replays that reproduced the violation, because they say
      // nothing about other seeds.
      if (line.replays) tests += line.replays.of - line.replays.violations;
    }
    return { tests, shown };
  }
}

/** Returns whether a run repeats `last`, either by itself or as part of a swarm that no violation has ended early. */
const repeats = (line: TrendLine, last: TrendLine): boolean =>
  isSameRun(line, last) ||
  (line.seed === last.seed && line.swarm !== undefined && standingOf(line) !== 'violation');

/**
 * Returns whether a run is conclusive enough to show that its seed no longer produces a violation. An undecided run is
 * accepted if another seed passed on the same night. Without this exception, a seed could stay undecided forever after
 * a fix, because one of its faults may no longer be applicable.
 */
const hasVerdict = ({ verdict }: TrendLine, night: readonly TrendLine[]): boolean =>
  verdict === 'undecided' ? night.some((line) => line.verdict === 'pass') : verdict !== 'could-not-run';
