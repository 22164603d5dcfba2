/**
 * Implements `labrys shrink`, which tries to reproduce a run's violation with fewer and fewer faults, clients and
 * operations. That needs runs that can be repeated exactly, so real nodes have their own search in `shrink-real.ts`.
 */
import { join } from 'node:path';
import { UsageError } from '../../errors.ts';
import { CRASH } from '../../known-problem.ts';
import type { Test } from '../../plan/command-line.ts';
import { prepare } from '../../plan/prepare.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { leaves } from '../../record/leaves.ts';
import type { Result } from '../../record/result.ts';
import { plural } from '../../report/format.ts';
import { readRun } from '../../report/run-files.ts';
import { interrupts, type Interrupts } from '../../support/interrupt.ts';
import type { Judged } from '../check-run.ts';
import type { ShrinkRequest } from '../child-protocol.ts';
import { Child } from '../child.ts';
import { recordConfirmed } from '../record-test.ts';
import { recordedTest } from '../recorded-test.ts';
import type { Print } from '../store.ts';
import { ThreadPolicy } from '../thread-policy.ts';
import { memoized, reduce, untilViolation, type Reduced } from './reduce.ts';
import { shrinkOnRealNodes } from './shrink-real.ts';
import { phaseAnnotation } from '../../record/annotations.ts';

const REAL_BUDGET_MS = 30 * 60_000;
/** Without `--budget`, the search on real nodes ends after this time if it has a simple result. */
const USUAL_MS = 5 * 60_000;
/** The part of that time which is left for loading Labrys, stopping the last nodes and writing the report. */
const USUAL_WRAP_UP_MS = 30_000;
/** The end of the budget is left for stopping the last real nodes and for writing the report. */
const WRAP_UP = { ms: 15_000, share: 0.25 };

/**
 * Shrinks the run in a directory, and records the smallest version as a new run. Ctrl-C ends the search with the
 * smallest version found so far. If the violation does not recur on real nodes, the result is the original run. Throws a
 * {@link UsageError} if the run has no violation, or if a run that should be repeatable is not.
 */
export async function shrinkRun(
  { folder, results, budget, isTrusted }: ShrinkRequest,
  print: Print,
): Promise<Judged> {
  const began = performance.now();
  const { plan, result, history, annotations } = await readRun(folder, 'whole');
  const shown = result.counterexample;
  const isReal = plan.runtime !== 'sim' && plan.runtime !== 'vm';
  if (result.verdict !== 'violation' || (shown === undefined && !isReal) || history === undefined)
    throw new UsageError(`${folder} has no violation to shrink: its verdict is ${result.verdict}`);
  const test = recordedTest(folder, plan, isTrusted);
  using interrupted = interrupts(print);
  if (isReal || shown === undefined) {
    const budgetMs = budget ?? REAL_BUDGET_MS;
    const searchMs = Math.round(budgetMs - Math.min(WRAP_UP.ms, WRAP_UP.share * budgetMs));
    const end = AbortSignal.any([interrupted.stop, AbortSignal.timeout(searchMs)]);
    const enough =
      budget === undefined
        ? AbortSignal.timeout(
            Math.max(0, Math.round(began + USUAL_MS - USUAL_WRAP_UP_MS - performance.now())),
          )
        : undefined;
    const shrunk = await shrinkOnRealNodes(
      test,
      { plan, result, history, annotations },
      { results, end, enough },
      print,
    );
    return shrunk ?? { folder, plan, result };
  }
  const isSimulated = plan.runtime === 'sim';
  const end = performance.now() + (budget ?? (isSimulated ? Infinity : REAL_BUDGET_MS));
  const isOver = (): boolean => interrupted.stop.aborted || performance.now() > end;

  const mainEnd = phaseAnnotation(annotations, 'healing')?.time ?? Infinity;
  const invoked = history.callTime.filter((time) => time < mainEnd).length;
  const all: Reduced = {
    faults: plan.faults.map(({ number }) => number),
    operations: plan.phases[0]?.operations ?? Array.from({ length: invoked }, (_, number) => number),
    clients: plan.clients,
    forms: plan.forms,
  };
  let runs = 0;
  // Any anomaly of the same checker will do, except that a different crash is a different bug.
  const checker = shown.checker === CRASH ? `${CRASH}/${shown.anomaly.kind}` : shown.checker;
  // The `vm` runtime is deterministic, so each smaller test needs to run only once. However, any change to the options
  // produces a different run there, even if it removes no faults or operations.
  const isExact = plan.runtime === 'vm';
  const threads = new ThreadPolicy({ defersViolations: true });
  const violates = isSimulated ? simulated(checker, threads) : inVirtualMachine(checker, interrupted);
  const attempt = async (reduced: Reduced): Promise<boolean> => {
    // Run the full test even if the time is up, because we would otherwise claim that the violation did not recur.
    if (isOver() && reduced !== all) return false;
    runs++;
    return violates(reducedTest(test, reduced));
  };
  // Look up the numbers of the counterexample's operations. Any that are missing from `all.operations` belong to the
  // final phase, which is never reduced.
  const suspects = shown.operations.flatMap(({ id }) => all.operations[id] ?? []).toSorted((a, b) => a - b);
  /**
   * Returns the smallest test that reproduces the violation, or `undefined` if even the full test does not reproduce
   * it.
   */
  const search = async (): Promise<Test | undefined> => {
    const shows = memoized(attempt);
    // The full test is the most expensive one, and a simulation can skip it if the operations up to the end of the
    // counterexample reproduce the violation.
    const isShown = isExact || (await shows(untilViolation(all, suspects)));
    if (!isShown && !(await attempt(all))) return undefined;
    const least = await reduce(all, suspects, shows, (reduced) => print(`${runs}: ${describe(reduced)}`));
    print(`${describe(all)} → ${describe(least)}, after ${plural(runs, 'run')}`);
    return isExact && least === all ? test : reducedTest(test, least);
  };

  let smallest = await search();
  // For speed, a Node program is shrunk in threads left over from earlier runs. Only the smallest run is confirmed in
  // fresh threads.
  const prepared = isSimulated ? await prepare(test.system, (smallest ?? test).options) : undefined;
  if (prepared !== undefined && threads.reusesThreads(prepared) && !interrupted.stop.aborted) {
    const confirmed =
      smallest && (await recordConfirmed(prepared, undefined, { results }, { print: () => {} }));
    if (confirmed) return { folder: confirmed.folder, plan: confirmed.plan, result: confirmed.result };
    print(
      'The result from reused threads could not be confirmed in fresh threads. Shrinking again, using only fresh threads.',
    );
    threads.distrust();
    smallest = await search();
  }
  if (smallest === undefined)
    throw new UsageError(`${folder}: the violation did not appear again`, {
      hint: 'The system may have changed since that run.',
    });
  const { stop, abandon } = interrupted;
  return await inChild(smallest, results, stop.aborted ? { stop: abandon } : interrupted);
}

const describe = ({ faults, operations, clients, forms }: Reduced): string =>
  `${plural(faults.length, 'fault')}, ${plural(clients, 'client')}, ${plural(operations.length, 'operation')}${forms ? `, ${plural(forms.length, 'form')}` : ''}`;

const reducedTest = ({ system, options }: Test, { faults, operations, clients, forms }: Reduced): Test => ({
  system,
  options: {
    ...options,
    nemesis: faults.length === 0 ? 'none' : options.nemesis,
    onlyFaults: faults.length === 0 ? undefined : faults,
    onlyOperations: operations,
    clients,
    forms: forms?.length ? forms : undefined,
    stopOnViolation: false,
    // A recorded run must not be able to grant permission to inject faults into machines, so ignore its --yes.
    yes: false,
  },
});

async function inChild(
  { system, options }: Test,
  results: string,
  signals: Partial<Interrupts>,
): Promise<Judged> {
  await using child = new Child({ runtime: options.runtime, interrupts: signals });
  return await child.call.test({ system, options: { ...options, results } });
}

/** Runs a test, and returns whether the checker that failed in the original run fails again. */
type Violates = (test: Test) => Promise<boolean>;

const isViolated = ({ checks }: Result, name: string): boolean =>
  leaves(checks).some(
    ({ checker, valid, anomalies }) =>
      valid === false && (checker === name || anomalies.some(({ kind }) => `${checker}/${kind}` === name)),
  );

/** Checks for the violation in the simulation, where one run is enough because it is deterministic. */
const simulated =
  (checker: string, threads: ThreadPolicy): Violates =>
  async ({ system, options }) => {
    // Skip the initial check that threads are safe to reuse, because it is slow. If a reused thread hides the
    // violation, the only harm is that the shrunk run stays larger than necessary.
    const run = await threads.tryTest(await prepare(system, options), undefined, { skipsFirstSamples: true });
    return isViolated(run.result, checker);
  };

/** Checks for the violation in the deterministic virtual machine, where one run is enough too. */
const inVirtualMachine =
  (checker: string, interrupted: Interrupts): Violates =>
  async (test) => {
    if (interrupted.stop.aborted) return false;
    await using scratch = await registerRun({ run: 'labrys-shrink', folders: [] });
    const judged = await inChild(test, join(scratch.folder, 'results'), interrupted).catch(
      (error: unknown) => {
        if (error instanceof UsageError) throw error;
      },
    );
    return judged !== undefined && isViolated(judged.result, checker);
  };
