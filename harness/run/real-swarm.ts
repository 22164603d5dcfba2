/** Runs the tests of a swarm on real nodes, one after the other. */
import { rmSync } from 'node:fs';
import type { Test } from '../plan/command-line.ts';
import { recordedOf } from '../plan/swarm/outcome.ts';
import { prepare } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { replacePlan } from '../record/plan-file.ts';
import type { Plan } from '../record/plan.ts';
import { checkRun, workloadOf } from './check-run.ts';
import { ResultFiles } from './folder-store.ts';
import { recordTest, type RecordedRun } from './record-test.ts';
import type { Observer, EngineOptions } from './run-test.ts';
import { figuresOf, NO_TESTS, whyNoVerdict, withTest } from './swarm-totals.ts';
import { outcomeOf } from './thread-policy.ts';

/** If this many tests in a row cannot run, the others would probably fail in the same way. */
const MOST_FAILURES = 3;

/**
 * Records each test in its own directory, and returns the run that represents the swarm (see {@link recordedOf}). Every
 * test is saved to disk, because a run on real nodes cannot be reproduced exactly.
 *
 * The swarm stops at the first violation, when it is interrupted, or when several tests in a row could not run. The observer
 * is notified only of violations, because any other verdict applies to a single test and not to the whole swarm.
 *
 * In a nightly run, the swarm counts as one test. Only the run that represents it is added to the trend file, and the
 * directories of the other runs are removed, unless they saw bad news.
 */
export async function runRealSwarm(
  system: Test['system'],
  tests: readonly TestOptions[],
  observer: Observer,
  { night, needsMap }: Pick<Plan, 'night'> & Pick<EngineOptions, 'needsMap'>,
): Promise<RecordedRun> {
  const { print } = observer;
  const onVerdict: Observer['onVerdict'] = (known) =>
    void (known.result.verdict === 'violation' && observer.onVerdict?.(known));
  const began = performance.now();
  let totals = NO_TESTS;
  const outcomes: ReturnType<typeof outcomeOf>[] = [];
  // Histories are large, so keep only the runs that could still be chosen to represent the swarm.
  const runs = new Map<unknown, RecordedRun>();
  const discard = (outcome: (typeof outcomes)[number]): void => {
    const folder = runs.get(outcome)?.folder;
    runs.delete(outcome);
    if (night && folder !== undefined && !outcome.hasBadNews)
      rmSync(folder, { recursive: true, force: true });
  };
  const conclude = (run: RecordedRun): RecordedRun => {
    for (const outcome of outcomes) if (runs.get(outcome)?.folder !== run.folder) discard(outcome);
    // In a nightly run, add the swarm's verdict to the trend file. Skip a violation, because it was added as soon as it
    // was found.
    if (night && run.result.verdict !== 'violation')
      new ResultFiles(run.folder, print).keep(
        { ...run.plan, night },
        run.result,
        (performance.now() - began) / 1000,
      );
    return run;
  };
  for (const [i, options] of tests.entries()) {
    const prepared = await prepare(system, options);
    const test = { ...prepared, plan: { ...prepared.plan, night: night && { ...night, isPart: true } } };
    const run = await recordTest(test, options, { ...observer, onVerdict }, { needsMap });
    const { verdict } = run.result;
    if (verdict === 'violation') return conclude(run);
    const outcome = outcomeOf(run);
    if (run.interrupted) {
      // The swarm was interrupted. If one of its finished tests saw bad news, report that test. Never
      // report a test that passed, because the swarm as a whole did not finish.
      const failures = outcomes.filter((one) => one.hasBadNews);
      outcomes.push(outcome);
      runs.set(outcome, run);
      const chosen = runs.get(failures.length > 0 ? recordedOf(failures) : outcome) as RecordedRun;
      return conclude({ ...chosen, interrupted: true });
    }
    for (const earlier of outcomes) if (earlier.verdict === verdict && !earlier.hasBadNews) discard(earlier);
    outcomes.push(outcome);
    runs.set(outcome, run);
    totals = withTest(totals, figuresOf(run, prepared.faultKinds ?? []));
    const which = `test ${i + 1} of ${tests.length}`;
    print(
      verdict === 'pass' ? `no violation in ${which}` : `no verdict in ${which}: ${whyNoVerdict(run.result)}`,
    );
    const latest = outcomes.slice(-MOST_FAILURES).filter((one) => one.verdict === 'could-not-run');
    if (latest.length === MOST_FAILURES) break;
  }
  const run = runs.get(recordedOf(outcomes)) as RecordedRun;
  if (run.result.verdict !== 'pass') return conclude(run);
  // Store the swarm's totals in the plan, so that `labrys check` gives the same result later.
  replacePlan(run.folder, { ...run.plan, swarm: totals });
  const checked = await checkRun({ folder: run.folder, workload: workloadOf(run.plan) }, { print });
  return conclude({ ...run, ...checked });
}
