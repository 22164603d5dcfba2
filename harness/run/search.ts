/** Many simulated runs in memory, of which only the one that matters is run again with a folder. */
import type { Test } from '../plan/command-line.ts';
import { divideSwarm, isBudgetSpent, type Outcome, type Work } from '../plan/divide-swarm.ts';
import type { Plan } from '../record/plan.ts';
import { prepare } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { Result } from '../record/result.ts';
import type { Run } from './run-test.ts';
import { outcomeOf, ThreadPolicy, type TriedRun } from './thread-policy.ts';
import { marksNamed, type MarkNamed } from '../record/marks.ts';

/** A test of a swarm, and its run. */
export interface SwarmTest extends TriedRun {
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
  threads = new ThreadPolicy(),
): AsyncGenerator<SwarmTest> {
  const done: Work[] = [];
  for (const options of divideSwarm(swarm)) {
    if (swarm.time === undefined && isBudgetSpent(done)) return;
    const prepared = await prepare(system, options);
    const run = await threads.tryTest(prepared);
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

/** What remains of a run in memory. */
export interface Tried extends Outcome {
  /** These options repeat the test alone, also if it is part of a swarm. */
  readonly options: TestOptions;
  /** How long it took, in real time. */
  readonly tookMs: number;
  readonly violation?: { readonly plan: Plan; readonly result: Result };
  /** Of virtual time. */
  readonly seconds: number;
  readonly elections: number;
  /** The name of each injected fault. */
  readonly faults: readonly string[];
  /** The combinations of roles that the nodes have had, whichever node had which: `candidate,follower,leader`. */
  readonly states: readonly string[];
}

/**
 * {@link searchSwarm} for a caller in another process.
 *
 * @param limitMs no further test begins if it would probably end after this time. The first one always runs.
 */
export async function summarizeSwarm(
  swarm: Test,
  threads: ThreadPolicy,
  limitMs = Infinity,
): Promise<readonly Tried[]> {
  const began = performance.now();
  const tried: Tried[] = [];
  let last = began;
  for await (const test of searchSwarm(swarm, threads)) {
    const tookMs = performance.now() - last;
    tried.push({ ...summaryOf(test), options: test.options, tookMs });
    last += tookMs;
    if (last - began + tookMs > limitMs) break;
  }
  return tried;
}

function summaryOf(run: Run): Omit<Tried, 'options' | 'tookMs'> {
  const { plan, result, marks } = run;
  const roles = marksNamed(marks, 'role');
  return {
    ...outcomeOf(run),
    violation: result.verdict === 'violation' ? { plan, result } : undefined,
    seconds: result.metrics.seconds,
    elections: roles.filter(({ details }) => details.role === 'leader').length,
    faults: injectedFaults(recordedFaults(marks)).map(({ name }) => name),
    states: statesOf(roles),
  };
}

function statesOf(changes: readonly MarkNamed<'role'>[]): readonly string[] {
  const roles = new Map<unknown, string>();
  const states = changes.map(({ nodes, details }) =>
    [...roles.set(nodes?.[0], details.role).values()].toSorted().join(),
  );
  return [...new Set(states)];
}
