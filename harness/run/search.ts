/** Many simulated runs in memory, of which only the one that matters is run again with a folder. */
import type { Mark } from 'knossos-js';
import type { Test } from '../plan/command-line.ts';
import { divideSwarm, isBudgetSpent, type Outcome, type Work } from '../plan/divide-swarm.ts';
import type { Plan } from '../record/plan.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { selectRuntime } from '../plan/select-runtime.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { runTest, type Run, type RunOptions } from './run-test.ts';

/** A test of a swarm, and its run. */
export interface SwarmTest extends Run {
  readonly options: TestOptions;
  /** See {@link PreparedTest.faultKinds}. */
  readonly faultKinds: readonly string[];
}

/**
 * Run the tests of a simulated swarm one after the other, up to the first that has a violation or cannot start. Without `time`, it
 * ends when {@link isBudgetSpent}. Any other simulated test is a swarm of one.
 */
export async function* searchSwarm(
  { system, options: swarm }: Test,
  { isRecordedLater }: Pick<TryOptions, 'isRecordedLater'> = {},
): AsyncGenerator<SwarmTest> {
  const done: Work[] = [];
  for (const options of divideSwarm(swarm)) {
    if (swarm.time === undefined && isBudgetSpent(done)) return;
    const prepared = await prepare(system, options);
    const run = await tryTest(prepared, { needsMap: false, isRecordedLater });
    yield { ...run, options, faultKinds: prepared.faultKinds ?? [] };
    if (run.result.verdict === 'violation' || run.failure !== undefined) return;
    done.push({
      events: run.events,
      elements: prepared.environment.elements?.() ?? 0,
      operations: run.history.length,
      marks: run.marks.length,
      ofPrograms: prepared.system.simulation === undefined,
    });
  }
}

interface TryOptions extends Pick<RunOptions, 'needsMap'> {
  /** The caller repeats one of its tests with a folder, and so in new threads. If the history differs, it calls {@link stopReusingThreads}. */
  readonly isRecordedLater?: boolean;
}

/**
 * {@link runTest} in memory, for one of many tests of a system. Node programs then run in the threads of earlier tests, where their code
 * is compiled already. A program could leave something behind in its thread, so the first run with each verdict is repeated in new
 * threads, and so is each run that fails. If the histories differ, threads are not reused any more. With `isRecordedLater`, only
 * violations and failures are repeated here.
 */
export async function tryTest(
  prepared: PreparedTest,
  { isRecordedLater = false, ...options }: TryOptions = { needsMap: false },
): Promise<Run> {
  const { plan, system, settings, environment } = prepared;
  const key = keyOf(prepared);
  const compared = comparedVerdicts.get(key) ?? [];
  if (environment.reuseThreads === undefined || compared === 'differed') return runTest(prepared, options);
  const reuse = environment.reuseThreads();
  const run = await runTest(prepared, options).catch((error: unknown) => {
    if (reuse.threads === 0) throw error;
  });
  // The recorded run checks only its own settings.
  const isCheckedLater =
    isRecordedLater && !Object.values(system.options ?? {}).some((one) => one.variations);
  const trusted: readonly RunVerdict[] = isCheckedLater ? [...compared, 'pass', 'undecided'] : compared;
  if (run && (reuse.threads === 0 || (!run.failure && trusted.includes(run.result.verdict)))) return run;
  const fresh = await selectRuntime(system, plan.system, plan.seed, settings);
  const again = await runTest({ ...prepared, environment: fresh }, options);
  const isSame = run && String(run.source) === String(again.source);
  comparedVerdicts.set(key, isSame ? [...compared, run.result.verdict] : 'differed');
  return again;
}

/** The verdicts that were the same in reused threads and in new ones. The keys are a system and its settings. */
const comparedVerdicts = new Map<string, readonly RunVerdict[] | 'differed'>();
const keyOf = ({ plan, settings }: PreparedTest): string => JSON.stringify([plan.system, settings]);

/** Whether {@link tryTest} reuses threads for this system and its settings. */
export const reusesThreads = (prepared: PreparedTest): boolean =>
  prepared.environment.reuseThreads !== undefined && comparedVerdicts.get(keyOf(prepared)) !== 'differed';

export const stopReusingThreads = (prepared: PreparedTest): void =>
  void comparedVerdicts.set(keyOf(prepared), 'differed');

/** What remains of a run in memory. */
export interface Tried extends Outcome {
  readonly violation?: { readonly plan: Plan; readonly result: Result };
  /** Of virtual time. */
  readonly seconds: number;
  readonly elections: number;
  /** The name of each injected fault. */
  readonly faults: readonly string[];
  /** The combinations of roles that the nodes have had, whichever node had which: `candidate,follower,leader`. */
  readonly states: readonly string[];
}

export const outcomeOf = ({ plan, result, marks }: Run): Required<Outcome> => ({
  verdict: result.verdict,
  hasCrashed: !plan.requires.allowCrashes && marks.some(({ name }) => name === 'crash'),
});

export function summaryOf(run: Run): Tried {
  const { plan, result, marks } = run;
  const roles = marks.filter(({ name }) => name === 'role');
  return {
    ...outcomeOf(run),
    violation: result.verdict === 'violation' ? { plan, result } : undefined,
    seconds: result.metrics.seconds,
    elections: roles.filter(({ details }) => details?.['role'] === 'leader').length,
    faults: injectedFaults(recordedFaults(marks)).map(({ name }) => name),
    states: statesOf(roles),
  };
}

function statesOf(changes: readonly Mark[]): readonly string[] {
  const roles = new Map<unknown, string>();
  const states = changes.map(({ nodes, details }) =>
    [...roles.set(nodes?.[0], String(details?.['role'])).values()].toSorted().join(),
  );
  return [...new Set(states)];
}
