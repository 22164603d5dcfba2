/** Implements `labrys shrink` for real nodes. */
import { addAbortListener } from 'node:events';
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
import { isSeenDuringLoad, type RecordedViolation } from './suspect-faults.ts';

/**
 * Finds a short test that reliably shows the same violation as a run, and repeats it without its faults to see whether
 * they are needed. Resolves with a run of that test that failed, whose plan has the measurements. Resolves with undefined
 * if the violation never appeared again.
 *
 * The signal `end` ends the search at once, with the best test that has been found so far. The signal `enough` does the
 * same, but only if the violation needs no final reads, and a test with at most two kinds of fault has shown it by then.
 */
export async function shrinkOnRealNodes(
  test: Test,
  original: RecordedViolation,
  {
    results,
    end,
    enough,
  }: { readonly results: string; readonly end: AbortSignal; readonly enough?: AbortSignal | undefined },
  print: Print,
): Promise<Judged | undefined> {
  const { simple, scheduled } = await guessesFor(test, original);
  const settled = new AbortController();
  await using recorded = await RecordedTrials.open({
    test,
    original,
    end: AbortSignal.any([end, settled.signal]),
  });
  const trials = new CountedTrials(recorded, test.options, print);
  const prefersSimple = isSeenDuringLoad(original);
  const settle = (): void => {
    if (prefersSimple && simple.some((guess) => trials.rateOf(guess.test).failures > 0)) settled.abort();
  };
  using _listener = enough && addAbortListener(enough, settle);
  let simplest = prefersSimple
    ? ((await simplestOf(simple, trials)) ?? (await simplestOf(scheduled, trials)))
    : await simplestOf([...simple, ...scheduled], trials);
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
function labelOf(test: TestOptions): string {
  const { nemesis = 'none', nemesisInterval, time, nodes, clients, rate, onlyFaults, forms } = test;
  const options = {
    nemesis,
    nemesisInterval,
    time,
    nodes,
    clients,
    rate,
    with: test.with,
    onlyFaults,
    forms,
  };
  return wordsOf({ system: '', options }).slice(1).join(' ');
}

/**
 * Returns a label for a line of progress, which has no room for the many forms that a swarm enables, or for the parts of
 * the load that are the same as in the original test.
 */
function briefLabelOf({ forms = [], clients, rate, ...test }: TestOptions, original: TestOptions): string {
  const label = labelOf({
    ...test,
    ...(clients !== original.clients && { clients }),
    ...(rate !== original.rate && { rate }),
    with: Object.fromEntries(
      Object.entries(test.with ?? {}).filter(([name, value]) => value !== original.with?.[name]),
    ),
    ...(forms.length > 0 && forms.length <= 4 && { forms }),
  });
  return forms.length > 4 ? `${label}, ${plural(forms.length, 'form')}` : label;
}

interface Tally extends FailureRate {
  readonly started: number;
  readonly failed?: Judged;
}

class CountedTrials implements Trials<TestOptions> {
  /** The number of runs that have ended. */
  count = 0;
  #unstartedInRow = 0;
  readonly #recorded: RecordedTrials;
  readonly #original: TestOptions;
  readonly #print: Print;
  readonly #tallies = new Map<string, Tally>();

  constructor(recorded: RecordedTrials, original: TestOptions, print: Print) {
    this.#original = original;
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
    return this.#recorded.run(
      () => {
        const test = isEnough() || this.#unstartedInRow >= MOST_UNSTARTED ? undefined : waiting.shift();
        if (test === undefined) return undefined;
        const label = labelOf(test);
        const { started } = this.rateOf(test);
        this.#tallies.set(label, { ...this.rateOf(test), started: started + 1 });
        return {
          options: repetitionOf(test, started),
          onEnd: (trial) => {
            this.#print(`${++this.count}: ${briefLabelOf(test, this.#original)}: ${describeTrial(trial)}`);
            this.#unstartedInRow = trial.result.verdict === 'could-not-run' ? this.#unstartedInRow + 1 : 0;
            if (this.#unstartedInRow > 0) return;
            const before = this.rateOf(test);
            const failure = trial.isSame && { failures: before.failures + 1, failed: before.failed ?? trial };
            this.#tallies.set(label, { ...before, runs: before.runs + 1, ...failure });
          },
        };
      },
      () => waiting[0],
    );
  }
}
