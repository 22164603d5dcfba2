/** Many simulated runs in memory, of which only the one that matters is run again with a folder. */
import type { Mark } from 'knossos-js';
import type { Test } from '../plan/command-line.ts';
import { divideSwarm, isBudgetSpent, type Work } from '../plan/divide-swarm.ts';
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
export async function* searchSwarm({ system, options: swarm }: Test): AsyncGenerator<SwarmTest> {
  const done: Work[] = [];
  for (const options of divideSwarm(swarm)) {
    if (swarm.time === undefined && isBudgetSpent(done)) return;
    const prepared = await prepare(system, options);
    const run = await tryTest(prepared);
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

/**
 * {@link runTest} in memory, for one of many tests of a system. Node programs then run in the threads of earlier tests, where their code
 * is compiled already. A program could leave something behind in its thread, so the first run with each verdict is repeated in new
 * threads, and so is each run that fails. If the histories differ, threads are not reused any more.
 */
export async function tryTest(
  prepared: PreparedTest,
  options: Pick<RunOptions, 'needsMap'> = { needsMap: false },
): Promise<Run> {
  const { plan, system, settings, environment } = prepared;
  const key = JSON.stringify([plan.system, settings]);
  const compared = comparedVerdicts.get(key) ?? [];
  if (environment.reuseThreads === undefined || compared === 'differed') return runTest(prepared, options);
  const reuse = environment.reuseThreads();
  const run = await runTest(prepared, options).catch((error: unknown) => {
    if (reuse.threads === 0) throw error;
  });
  if (run && (reuse.threads === 0 || (!run.failure && compared.includes(run.result.verdict)))) return run;
  const fresh = await selectRuntime(system, plan.system, plan.seed, settings);
  const again = await runTest({ ...prepared, environment: fresh }, options);
  const isSame = run && String(run.source) === String(again.source);
  comparedVerdicts.set(key, isSame ? [...compared, run.result.verdict] : 'differed');
  return again;
}

/** The verdicts that were the same in reused threads and in new ones. The keys are a system and its settings. */
const comparedVerdicts = new Map<string, readonly RunVerdict[] | 'differed'>();

/** What remains of a run in memory. */
export interface Tried {
  readonly verdict: RunVerdict;
  readonly violation?: { readonly plan: Plan; readonly result: Result };
  /** Of virtual time. */
  readonly seconds: number;
  readonly elections: number;
  /** The name of each injected fault. */
  readonly faults: readonly string[];
  /** The combinations of roles that the nodes have had, whichever node had which: `candidate,follower,leader`. */
  readonly states: readonly string[];
}

export function summaryOf({ plan, result, marks }: Run): Tried {
  const roles = marks.filter(({ name }) => name === 'role');
  return {
    verdict: result.verdict,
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
