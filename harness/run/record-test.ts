/** Runs tests that are recorded in a directory on disk. */
import { rmSync } from 'node:fs';
import type { PreparedTest } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { replacePlan } from '../record/plan-file.ts';
import type { Plan } from '../record/plan.ts';
import { plural } from '../report/format.ts';
import { localCommand } from '../support/hints.ts';
import { writeFailure } from '../support/inspect-error.ts';
import { interrupts } from '../support/interrupt.ts';
import { ResultFiles } from './folder-store.ts';
import { runTest, type Observer, type Run, type EngineOptions } from './run-test.ts';
import { hasSameHistory, withReusedThreads, type TrialRun } from './thread-policy.ts';
import { warningIfAllSkipped } from '../plan/skipped-faults.ts';

/** A run that was recorded in a directory on disk. */
export type RecordedRun = Run & { readonly folder: string };

/**
 * Prints the command that reproduces the run, and then calls {@link runTest}. The run is saved in a directory, and
 * signals such as Ctrl-C interrupt it.
 */
export async function recordTest(
  prepared: PreparedTest,
  { results = 'results', keepData }: TestOptions,
  observer: Observer,
  more: Pick<EngineOptions, 'began' | 'needsMap' | 'environment' | 'interrupts'> = {},
): Promise<RecordedRun> {
  const { print } = observer;
  // The signal handlers are installed only now, because the first Ctrl-C must kill the process if a user's file hangs
  // while loading.
  using own = more.interrupts ? undefined : interrupts(print);
  const onStart = (plan: Plan): void => {
    observer.onStart?.(plan);
    const { run, nodes, runtime, faults, seed, reproduce } = plan;
    print(
      `${run}: ${plural(nodes.length, 'node')} on ${runtime}, ${plural(faults.length, 'fault')}, seed ${seed}`,
    );
    for (const line of prepared.unavailableFaults) print(`unavailable: ${line}`);
    const warning = warningIfAllSkipped(plan, prepared.faults);
    if (warning !== undefined) print(`warning: ${warning}`);
    print(`to repeat it: ${localCommand(reproduce)}`);
  };
  const options = { results, keepData, interrupts: own, ...more, observer: { ...observer, onStart } };
  return (await runTest(prepared, options)) as RecordedRun;
}

/**
 * Records a violation that a search has found in a Node program, and confirms it.
 *
 * The test is first recorded in threads left over from earlier runs, which is fast. That run is marked as unconfirmed,
 * and is not added to the trend file. The test then runs again in fresh threads, where each program startup takes a
 * fraction of a second. If the two histories are identical, that confirms the violation and also shows that the seed
 * reproduces it. Otherwise the run's directory is removed, and this function returns `undefined`. An interrupted run
 * stays unconfirmed.
 *
 * @param found the in-memory run in which the search found the violation. If it used only fresh threads, it serves as
 * the confirmation.
 */
export async function recordConfirmed(
  prepared: PreparedTest,
  found: TrialRun | undefined,
  options: TestOptions,
  observer: Observer,
  { began = performance.now(), needsMap }: Pick<EngineOptions, 'began' | 'needsMap'> = {},
): Promise<RecordedRun | undefined> {
  const onVerdict: Observer['onVerdict'] = (known) =>
    void (known.result.verdict === 'violation' && observer.onVerdict?.(known));
  const run = await recordTest(
    { ...prepared, plan: { ...prepared.plan, unconfirmed: true } },
    options,
    { ...observer, onVerdict },
    { began, needsMap, environment: withReusedThreads(prepared) },
  );
  if (run.interrupted) return run;
  if (run.result.verdict === 'violation') {
    observer.onUnconfirmed?.(run);
    observer.print('Confirming the violation in fresh threads.');
    const fresh = found?.hasReused === false ? found : await runTest(prepared, { needsMap: false });
    if (fresh.result.verdict === 'violation' && hasSameHistory(run, fresh))
      return markConfirmed(run, observer, began);
    observer.onWithdrawn?.();
  }
  rmSync(run.folder, { recursive: true, force: true });
  return undefined;
}

/**
 * Rewrites a run's files without the `unconfirmed` flag, and adds the run to the trend file. A failure to write the
 * files does not hide the violation.
 */
async function markConfirmed(run: RecordedRun, { print }: Observer, began: number): Promise<RecordedRun> {
  const { unconfirmed: _, ...plan } = run.plan;
  const { unconfirmed: __, ...result } = run.result;
  try {
    replacePlan(run.folder, plan);
  } catch (error) {
    print(`The plan in ${run.folder} cannot be written: ${writeFailure(error)}`);
  }
  const files = new ResultFiles(run.folder, print);
  files.keep(plan, result, (performance.now() - began) / 1000);
  await files.report(plan, result, { history: run.history, annotations: run.annotations });
  return { ...run, plan, result };
}
