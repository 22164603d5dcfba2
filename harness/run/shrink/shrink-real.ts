/** Implements `labrys shrink` for real nodes. */
import { wordsOf, type Test } from '../../plan/command-line.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import type { FailureRate } from '../../record/plan.ts';
import { plural } from '../../report/format.ts';
import type { Judged } from '../check-run.ts';
import { MOST_UNSTARTED } from '../concurrent-tests.ts';
import type { Print } from '../store.ts';
import { guessesFor, withoutFaults } from './guesses.ts';
import { describeTrial, RecordedTrials, repetitionOf } from './recorded-trials.ts';
import { completeRuns, isReliable, simplestOf, withFewestForms, type Trials } from './simplest.ts';
import type { RecordedViolation } from './suspect-faults.ts';

/**
 * Finds a short test that reliably shows the same violation as a run, and repeats it without its faults to see whether
 * they are needed. Resolves with a run of that test that failed, whose plan has the measurements. Resolves with undefined
 * if the violation never appeared again.
 *
 * @param end A signal that ends the search at once, with the best test that has been found so far.
 */
export async function shrinkOnRealNodes(
  test: Test,
  original: RecordedViolation,
  { results, end }: { readonly results: string; readonly end: AbortSignal },
  print: Print,
): Promise<Judged | undefined> {
  const guesses = await guessesFor(test, original);
  await using recorded = await RecordedTrials.open({ test, original, end });
  const trials = new CountedTrials(recorded, print);
  let simplest = await simplestOf(guesses, trials);
  if (simplest === undefined) {
    print(`The violation did not appear again in ${plural(trials.count, 'run')}.`);
    return undefined;
  }
  simplest = await reduceForms(simplest, original, trials);
  await completeRuns(simplest, trials);
  const control = withoutFaults(simplest);
  if (hasFaults(simplest)) await completeRuns(control, trials);
  if (isReliable(trials.rateOf(control))) simplest = control;
  const { runs, failures } = trials.rateOf(simplest);
  const without = trials.rateOf(control);
  return await recorded.keep(trials.failedRunOf(simplest), results, print, {
    from: original.plan.reproduce,
    isSimpler: labelOf(simplest) !== labelOf(test.options),
    runs,
    failures,
    ...(hasFaults(simplest) && {
      withoutFaults: { runs: without.runs, failures: without.failures },
    }),
  });
}

/** Removes the forms of operations that a violation does not need. It begins with those that the report names. */
async function reduceForms(
  test: TestOptions,
  { plan: { forms }, result }: RecordedViolation,
  trials: Trials<TestOptions>,
): Promise<TestOptions> {
  if (forms === undefined) return test;
  const { suspects = [], used = [] } = result.counterexample?.forms ?? {};
  const likely = [suspects.map(({ name }) => name), used].map((some) =>
    forms.filter((one) => some.includes(one)),
  );
  const withForms = (some: readonly string[]): TestOptions =>
    some.length === forms.length ? test : { ...test, forms: some.length > 0 ? some : ['none'] };
  return await withFewestForms(forms, likely, withForms, trials);
}

const hasFaults = ({ nemesis = 'none' }: TestOptions): boolean => nemesis !== 'none';

/** Returns the options in which the tests of a search differ, as they appear on the command line. */
function labelOf({ nemesis = 'none', nemesisInterval, time, nodes, onlyFaults, forms }: TestOptions): string {
  return wordsOf({ system: '', options: { nemesis, nemesisInterval, time, nodes, onlyFaults, forms } })
    .slice(1)
    .join(' ');
}

/** Returns a label for a line of progress, which has no room for the many forms that a swarm enables. */
const briefLabelOf = ({ forms = [], ...test }: TestOptions): string =>
  forms.length > 4
    ? `${labelOf(test)}, ${plural(forms.length, 'form')}`
    : labelOf({ ...test, ...(forms.length > 0 && { forms }) });

interface Tally extends FailureRate {
  readonly started: number;
  readonly failed?: Judged;
}

class CountedTrials implements Trials<TestOptions> {
  /** The number of runs that have ended. */
  count = 0;
  #unstartedInRow = 0;
  readonly #recorded: RecordedTrials;
  readonly #print: Print;
  readonly #tallies = new Map<string, Tally>();

  constructor(recorded: RecordedTrials, print: Print) {
    this.#recorded = recorded;
    this.#print = print;
  }

  rateOf(test: TestOptions): Tally {
    return this.#tallies.get(labelOf(test)) ?? { started: 0, runs: 0, failures: 0 };
  }

  failedRunOf(test: TestOptions): Judged {
    return this.rateOf(test).failed as Judged;
  }

  run(tests: readonly TestOptions[], isEnough: () => boolean): Promise<void> {
    const waiting = [...tests];
    return this.#recorded.run(() => {
      const test = isEnough() || this.#unstartedInRow >= MOST_UNSTARTED ? undefined : waiting.shift();
      if (test === undefined) return undefined;
      const label = labelOf(test);
      const { started } = this.rateOf(test);
      this.#tallies.set(label, { ...this.rateOf(test), started: started + 1 });
      return {
        options: repetitionOf(test, started),
        onEnd: (trial) => {
          this.#print(`${++this.count}: ${briefLabelOf(test)}: ${describeTrial(trial)}`);
          this.#unstartedInRow = trial.result.verdict === 'could-not-run' ? this.#unstartedInRow + 1 : 0;
          if (this.#unstartedInRow > 0) return;
          const before = this.rateOf(test);
          const failure = trial.isSame && { failures: before.failures + 1, failed: before.failed ?? trial };
          this.#tallies.set(label, { ...before, runs: before.runs + 1, ...failure });
        },
      };
    });
  }
}
