/** Implements `labrys retest`, which repeats a failing test until it is known whether its violation has been fixed. */
import { UsageError } from '../../errors.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import type { FailureRate } from '../../record/plan.ts';
import { plural } from '../../report/format.ts';
import { readRun } from '../../report/run-files.ts';
import { REPLAYS, runsToConfirmFix } from '../../report/trend/absence.ts';
import { interrupts } from '../../support/interrupt.ts';
import type { Judged } from '../check-run.ts';
import type { ShrinkRequest } from '../child-protocol.ts';
import { recordedTest } from '../recorded-test.ts';
import type { Print } from '../store.ts';
import { describeTrial, RecordedTrials, repetitionOf, type FinishedTrial } from './recorded-trials.ts';

/** The test is given up after this many runs in a row that had no verdict. */
const MOST_WITHOUT_VERDICT = 5;

export interface Retested {
  readonly answer: 'still there' | 'fixed' | 'not sure yet';
  /** The answer together with its numbers. */
  readonly sentence: string;
  /** How often the test failed on the old code. It is 1 of 1 unless `labrys shrink` has measured it. */
  readonly before: FailureRate;
  /** How often the test has failed now, counting only the runs that had a verdict. */
  readonly now: FailureRate;
  /** The number of runs that must pass, including those with the seed that failed. */
  readonly needed: number;
  /** The run that had a violation or could not run, if there was one. */
  readonly run?: Judged | undefined;
  readonly isInterrupted: boolean;
}

/**
 * Repeats a run's test on the current code. As in a nightly run, the violation is fixed once the seed that showed it
 * passes, and so do as many new seeds as {@link runsToConfirmFix} requires. Throws a {@link UsageError} if the run has no
 * violation.
 */
export async function retestRun(
  { folder, results, budget, isTrusted }: ShrinkRequest,
  print: Print,
): Promise<Retested> {
  const { plan, result } = await readRun(folder);
  if (result.verdict !== 'violation')
    throw new UsageError(`${folder} has no violation to look for: its verdict is ${result.verdict}`);
  const test = recordedTest(folder, plan, isTrusted);
  using interrupted = interrupts(print);
  const end = AbortSignal.any([
    interrupted.stop,
    ...(budget === undefined ? [] : [AbortSignal.timeout(budget)]),
  ]);
  await using trials = await RecordedTrials.open({ test, original: { plan, result }, end });

  const before = { runs: plan.shrunk?.runs ?? 1, failures: plan.shrunk?.failures ?? 1 };
  const isExact = plan.runtime === 'sim' || plan.runtime === 'vm';
  const sameSeed = isExact ? 1 : REPLAYS;
  const needed =
    sameSeed + runsToConfirmFix(Math.ceil(before.runs / before.failures), plan.runtime === 'sim');
  // An exact run that was shrunk tests nothing new when it is repeated, so other seeds run the whole test.
  const whole = isExact
    ? { ...test.options, onlyFaults: undefined, onlyOperations: undefined }
    : test.options;
  const optionsOf = (number: number): TestOptions =>
    number < sameSeed ? test.options : repetitionOf(whole, number - sameSeed + 1);
  let [started, running, passed, failures, withoutVerdict] = [0, 0, 0, 0, 0];
  let bad: FinishedTrial | undefined;
  const onEnd = (trial: FinishedTrial): void => {
    const { verdict, metrics, hasBadNews } = trial.result;
    print(`${started - --running}: seed ${trial.plan.seed}: ${describeTrial(trial)}`);
    // A run in which every fault was skipped says nothing about a violation that needs one.
    const isPass =
      verdict === 'pass' && !hasBadNews && (metrics.faultsConfirmed > 0 || result.metrics.faults === 0);
    passed += Number(isPass);
    // Runs that were under way when the first one failed may fail too.
    failures += Number(verdict === 'violation' && trial.isSame);
    withoutVerdict = isPass ? 0 : withoutVerdict + 1;
    if (verdict === 'violation' && !bad?.isSame) bad = trial;
    else if (verdict === 'could-not-run' && withoutVerdict >= MOST_WITHOUT_VERDICT) bad ??= trial;
  };
  const isOpen = (): boolean => !bad && withoutVerdict < MOST_WITHOUT_VERDICT && passed + running < needed;
  while (isOpen() && !end.aborted)
    await trials.run(() => (isOpen() ? (running++, { options: optionsOf(started++), onEnd }) : undefined));

  const now = { runs: passed + failures, failures };
  const answer = bad?.isSame ? 'still there' : passed >= needed && !bad ? 'fixed' : 'not sure yet';
  const sentence = [
    `${answer[0]?.toUpperCase()}${answer.slice(1)}: the test failed in ${rateOf(before)} before, and in ${rateOf(now)} now.`,
    answer === 'not sure yet' && `It must pass ${needed} times, but ${whyUnsure(bad, end.aborted)}.`,
    answer === 'fixed' &&
      plan.shrunk === undefined &&
      'Its failure rate was never measured, so a rare violation may have been missed.',
  ]
    .filter(Boolean)
    .join(' ');
  const run = bad && (await trials.keep(bad, results, print, undefined));
  return { answer, sentence, before, now, needed, run, isInterrupted: interrupted.stop.aborted };
}

const rateOf = ({ runs, failures }: FailureRate): string => `${failures} of ${plural(runs, 'run')}`;

function whyUnsure(bad: FinishedTrial | undefined, isOver: boolean): string {
  if (bad?.result.verdict === 'violation') return 'one run showed a different violation';
  return isOver ? 'it was stopped earlier' : `${MOST_WITHOUT_VERDICT} runs in a row did not count as a pass`;
}
