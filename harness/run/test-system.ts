/** Implements `labrys test`, either in the command's own process or in a child process. */
import { EnvironmentError } from '../errors.ts';
import type { Test } from '../plan/command-line.ts';
import { isSwarm } from '../plan/parse.ts';
import type { Work } from '../plan/swarm/budget.ts';
import { divideRealSwarm, divideSwarm, partOf } from '../plan/swarm/divide.ts';
import { hasNewViolation, isOpenEnded, recordedOf } from '../plan/swarm/outcome.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { seedOf, type TestOptions } from '../plan/test-options.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { standingOf } from '../record/signature.ts';
import { localCommand } from '../support/hints.ts';
import { runRealSwarm, type Concluded } from './real-swarm.ts';
import { recordConfirmed, recordTest } from './record-test.ts';
import { resumeSwarm } from './resume-swarm.ts';
import type { Observer } from './run-test.ts';
import { Scheduler } from './scheduler.ts';
import { searchSwarm, type SearchOptions } from './search.ts';
import type { Print } from './store.ts';
import { stoppingEarly, type RealSwarmOptions } from './swarm-part.ts';
import { NO_TESTS, outcomeWords, withTest } from './swarm-totals.ts';
import { ThreadPolicy, withReusedThreads, type TrialRun } from './thread-policy.ts';
import type { Selected, Trial } from './try-one.ts';
import { waitingFor } from '../support/waiting.ts';

export interface TestSystemOptions extends RealSwarmOptions {
  /** The test to record. Set this if the caller has already run the swarm's tests in memory and picked one. */
  readonly selected?: Selected;
  /** How long a swarm on real nodes generates load if it has no `time`, in milliseconds. By default, it runs a single test. */
  readonly realSwarmMs?: number;
  /** Whether the caller shows {@link Concluded.violations}. Otherwise, a simulated swarm has no reason to go on after the first. */
  readonly listsBugs?: boolean;
}

/**
 * Runs a test and records it in a directory. For a simulated swarm, only the test that represents the swarm is
 * recorded. On the `local` runtime, this process must already have entered its namespaces. Throws a {@link UsageError}
 * if the system or an option is invalid.
 */
export async function testSystem(
  test: Test,
  observer: Observer,
  { selected: given, realSwarmMs, listsBugs, ...ofSwarm }: TestSystemOptions = {},
): Promise<Concluded> {
  const { night, needsMap, processors = 1, reported = [] } = ofSwarm;
  const began = performance.now();
  const { system, options } = test;
  const seeded = { system, options: { ...options, seed: seedOf(options) } };
  const threads = new ThreadPolicy({ defersViolations: true });
  if (given?.isDistrusted) threads.distrust();
  await using helpersEnded = new AsyncDisposableStack();
  const search = async (): Promise<Found> => {
    const scheduler = new Scheduler(processors);
    try {
      // Reserve one CPU core for this process itself.
      await scheduler.reserve(1);
      return await selectTest(seeded, { threads, scheduler }, { print: observer.print });
    } finally {
      // Shut down the worker processes in the background, so that a busy worker does not delay the report.
      const ended = scheduler[Symbol.asyncDispose]();
      helpersEnded.defer(() => ended);
    }
  };
  const withPlan = async (selected: Found): Promise<readonly [Found, PreparedTest]> => {
    const prepared = await prepare(system, selected.options);
    const plan = {
      ...prepared.plan,
      night: night && { ...night, tests: selected.decided },
      partOf: selected.swarm && partOf(seeded),
      swarm: selected.swarm,
    };
    return [selected, { ...prepared, plan }];
  };
  let [selected, prepared] = await withPlan(given ?? (await search()));
  if (!night && prepared.undeclaredFaults?.length)
    observer.print(`left out for lack of a declaration: ${prepared.undeclaredFaults.join('; ')}`);
  // A swarm on an application is not divided into tests, because it has a single schedule that covers each service and
  // link in turn.
  if (!prepared.runtime.traits.hasVirtualTime && !prepared.workload.hasProperties) {
    const tests = divideRealSwarm({ ...seeded.options, time: options.time ?? realSwarmMs });
    if (tests.length > 1) {
      const { keepsGoing = isOpenEnded(options) } = ofSwarm;
      return await runRealSwarm(seeded, tests, observer, { ...ofSwarm, keepsGoing });
    }
  }
  if (night || isSwarm(options.nemesis)) prepared = stoppingEarly(prepared, reported);
  const withOtherBugs = async (first: Concluded): Promise<Concluded> => {
    const { work: after } = selected;
    const isNew = standingOf(first.result) === 'violation' && !first.interrupted;
    if (!listsBugs || !isOpenEnded(options) || !isNew || after === undefined) return first;
    return {
      ...first,
      ...(await resumeSwarm(seeded, { first, after, threads, processors, print: observer.print })),
    };
  };
  if (selected.verdict === 'violation' && threads.reusesThreads(prepared)) {
    const confirmed = await recordConfirmed(prepared, selected.violation, options, observer, {
      began,
      needsMap,
    });
    if (confirmed !== undefined) return await withOtherBugs(confirmed);
    observer.print(
      'The test produced a different history in fresh threads than in reused ones. Restarting the swarm, using only fresh threads.',
    );
    threads.distrust();
    [selected, prepared] = await withPlan(await search());
  }
  // If the selected test passed, record it in threads left over from earlier runs, which is faster. Otherwise use fresh
  // threads, because state in a reused thread could cause a false violation.
  const isReused = selected.verdict === 'pass' && !selected.hasBadNews && threads.reusesThreads(prepared);
  const environment = isReused ? withReusedThreads(prepared) : undefined;
  const isRepeated = ({ verdict }: Result): boolean =>
    isReused
      ? verdict !== 'violation'
      : isFailure(selected.verdict)
        ? isFailure(verdict)
        : !selected.hasBadNews || verdict !== 'pass';
  const onVerdict: Observer['onVerdict'] = (judged) =>
    void (isRepeated(judged.result) && observer.onVerdict?.(judged));
  const run = await recordTest(
    prepared,
    options,
    { ...observer, onVerdict },
    { began, needsMap, environment },
  );
  if (!run.interrupted && !isRepeated(run.result))
    throw new EnvironmentError(
      `a test in the swarm ${isReused ? 'passed' : 'failed'}, but its seed does not reproduce that result: ${selected.sentence}`,
      {
        hint: `The nodes may depend on real files, or on state that earlier tests left in their modules. The test was: ${localCommand(run.plan.reproduce)}`,
      },
    );
  return await withOtherBugs(run);
}

const isFailure = (verdict: RunVerdict | undefined): boolean =>
  verdict === 'violation' || verdict === 'could-not-run';

interface Found extends Selected {
  /** The test's in-memory run, if it found a violation and ran in this process. */
  readonly violation?: TrialRun | undefined;
  /** The work of each test of the swarm that has run. */
  readonly work?: readonly Work[];
}

/**
 * Runs the tests of a simulated swarm in memory, and picks the one to record, such as the first test with a violation.
 * A test that is not a swarm is returned without being run. `onTried` is called with the result of each test.
 */
export async function selectTest(
  swarm: Test,
  search: SearchOptions,
  {
    print = () => {},
    onTried,
  }: { readonly print?: Print; readonly onTried?: ((tried: Trial) => void) | undefined } = {},
): Promise<Found> {
  const tests = divideSwarm(swarm.options);
  if (tests.length === 1) return { options: tests[0] as TestOptions };
  // Without --time, the number of tests depends on how much work they take, so the total is not known in advance.
  const count = swarm.options.time === undefined ? '' : ` of ${tests.length}`;
  const done: Required<Omit<Selected, 'swarm' | 'decided' | 'isDistrusted'>>[] = [];
  using _searching = waitingFor('the tests of the swarm');
  const work: Work[] = [];
  let totals = NO_TESTS;
  let violation: TrialRun | undefined;
  for await (const { tried, run } of searchSwarm(swarm, search)) {
    const { options, verdict, hasBadNews, isKnown, plan, result, figures } = tried;
    done.push({ options, verdict, hasBadNews, isKnown, sentence: result.sentence });
    work.push(tried.work);
    onTried?.(tried);
    totals = withTest(totals, figures);
    if (hasNewViolation(tried)) violation = run;
    else print(`${outcomeWords(result)} in test ${done.length}${count}: ${localCommand(plan.reproduce)}`);
    if (figures.reason !== undefined) print(`  ${figures.reason}`);
  }
  const decided = done.filter(({ verdict }) => verdict === 'pass' || verdict === 'violation').length;
  return {
    ...recordedOf(done),
    decided,
    violation,
    work,
    swarm: totals,
    isDistrusted: search.threads?.isDistrusted,
  };
}
