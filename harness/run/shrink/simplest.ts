/**
 * Finds the simplest test that shows a violation reliably on real nodes, where no run can be repeated exactly. Instead of
 * removing faults and operations one by one, which takes hundreds of runs, it tries a few simple explanations.
 */
import type { FailureRate } from '../../record/plan.ts';
import { minimize } from './minimize.ts';

/** A test is reliable if it fails in at least `failures` of `runs` runs. */
const RELIABLE: FailureRate = { runs: 5, failures: 4 };

/** Runs tests, and counts how often each of them has shown the violation. */
export interface Trials<Test> {
  /**
   * Runs each test once, in order. No more runs are started once `isEnough` returns true, or once the time is up. A run
   * that could not start is not counted.
   */
  run(tests: readonly Test[], isEnough: () => boolean): Promise<void>;
  rateOf(test: Test): FailureRate;
}

export interface Guess<Test> {
  readonly test: Test;
  /** Smaller forms of the test, smallest first. They are tried if the test fails. */
  readonly smaller: readonly Test[];
  /** Forms of the test with a denser load or more time. They are tried in order if the test fails too rarely. */
  readonly stronger: readonly Test[];
}

export const isReliable = ({ runs, failures }: FailureRate): boolean =>
  runs >= RELIABLE.runs && failures * RELIABLE.runs >= RELIABLE.failures * runs;

/**
 * Returns the first reliable test that the guesses lead to. If there is none, it returns the test that is most likely to
 * fail, or undefined if no test has failed at all. A wrong guess costs one run.
 *
 * @param guesses The possible explanations, simplest first.
 */
export async function simplestOf<Test>(
  guesses: readonly Guess<Test>[],
  trials: Trials<Test>,
): Promise<Test | undefined> {
  const hasFailed = (test: Test): boolean => trials.rateOf(test).failures > 0;
  for (const [i, { test, smaller, stronger }] of guesses.entries()) {
    if (trials.rateOf(test).runs === 0) {
      // The later guesses are passed too, because they may run side by side with this one.
      const untried = guesses.slice(i).flatMap((one) => (trials.rateOf(one.test).runs > 0 ? [] : [one.test]));
      await trials.run(untried, () => trials.rateOf(test).runs > 0 || untried.some(hasFailed));
    }
    if (!hasFailed(test)) continue;
    for (const one of smaller) {
      if (trials.rateOf(one).runs === 0) await trials.run([one], () => false);
      if (hasFailed(one) && (await provesReliable(one, trials))) return one;
    }
    for (const one of [test, ...stronger]) if (await provesReliable(one, trials)) return one;
  }
  // This is Laplace's estimate, under which one failure in one run counts for less than three in four.
  const chanceOf = (test: Test): number =>
    (trials.rateOf(test).failures + 1) / (trials.rateOf(test).runs + 2);
  return guesses
    .flatMap(({ test, smaller, stronger }) => [...smaller, test, ...stronger])
    .filter(hasFailed)
    .toSorted((a, b) => chanceOf(b) - chanceOf(a))[0];
}

/**
 * Returns a test with fewer forms of operations that fails about as often, or else the test itself. A wrong guess costs
 * one run, and so does each step toward the result, which is then confirmed.
 *
 * @param likely the sets of forms that are tried first, in order
 * @param withForms returns the test with only some of its forms
 */
export async function withFewestForms<Test>(
  forms: readonly string[],
  likely: readonly (readonly string[])[],
  withForms: (forms: readonly string[]) => Test,
  trials: Trials<Test>,
): Promise<Test> {
  const failing = [forms];
  const fails = async (some: readonly string[]): Promise<boolean> => {
    if (trials.rateOf(withForms(some)).runs === 0) await trials.run([withForms(some)], () => false);
    if (trials.rateOf(withForms(some)).failures === 0) return false;
    failing.unshift(some);
    return true;
  };
  for (const some of [[], ...likely]) if (some.length < forms.length && (await fails(some))) break;
  await minimize(failing[0] as readonly string[], fails);
  const needed = isReliable(trials.rateOf(withForms(forms))) ? provesReliable : () => Promise.resolve(true);
  for (const some of failing.slice(0, -1)) if (await needed(withForms(some), trials)) return withForms(some);
  return withForms(forms);
}

/** Repeats a test until it is known whether it is reliable. */
async function provesReliable<Test>(test: Test, trials: Trials<Test>): Promise<boolean> {
  const isHopeless = (): boolean => {
    const { runs, failures } = trials.rateOf(test);
    return runs - failures > RELIABLE.runs - RELIABLE.failures;
  };
  await completeRuns(test, trials, isHopeless);
  return isReliable(trials.rateOf(test));
}

/** Repeats a test until it has been run as often as {@link RELIABLE} requires. */
export async function completeRuns<Test>(
  test: Test,
  trials: Trials<Test>,
  isEnough = (): boolean => false,
): Promise<void> {
  const length = Math.max(0, RELIABLE.runs - trials.rateOf(test).runs);
  await trials.run(
    Array.from({ length }, () => test),
    isEnough,
  );
}
