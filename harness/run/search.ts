/** Many simulated runs in memory, of which only the one that matters is run again with a folder. */
import type { Test } from '../plan/command-line.ts';
import { divideSwarm, isBudgetSpent, type Outcome, type Work } from '../plan/divide-swarm.ts';
import type { Plan } from '../record/plan.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { selectRuntime } from '../plan/select-runtime.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { runTest, type Run, type RunOptions } from './run-test.ts';
import { marksNamed, type MarkNamed } from '../record/marks.ts';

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
 * One test in `every` is run twice, beginning with the first, and so is an early one with a restart. In one of the two runs, the first
 * `newLives` lives of each program have new threads.
 */
const COMPARED = { every: 100, newLives: 4 } as const;

/**
 * {@link runTest} in memory, for one of many tests of a system. Node programs then run in the threads of earlier lives, where their code
 * is compiled already. A program could leave something behind in its thread. That could hide a bug, so some tests are {@link COMPARED}.
 * It could also look like one, so the first violation, the first crash and each failure are repeated in new threads alone. If two
 * histories differ, threads are not reused any more.
 */
export async function tryTest(
  prepared: PreparedTest,
  options: Pick<RunOptions, 'needsMap'> = { needsMap: false },
): Promise<Run> {
  const { plan, system, settings, environment } = prepared;
  const checks = checksOf(prepared);
  if (environment.reuseThreads === undefined || checks.hasDiffered) return runTest(prepared, options);
  const again = async (threads: 'new' | 'reused'): Promise<Run> => {
    const other = await selectRuntime(system, plan.system, plan.seed, settings);
    if (threads === 'reused') other.reuseThreads?.();
    return runTest({ ...prepared, environment: other }, options);
  };
  const isCompared = checks.tests++ % COMPARED.every === 0 || checks.restarts === 'seen';
  const reuse = environment.reuseThreads(isCompared ? COMPARED.newLives : 0);
  const run = await runTest(prepared, options).catch((error: unknown) => {
    if (reuse.threads === 0) throw error;
  });
  if (reuse.hasRestarts) checks.restarts = isCompared ? 'compared' : (checks.restarts ?? 'seen');
  const inNewThreads = async (): Promise<Run> => (run && reuse.threads === 0 ? run : again('new'));
  if (!run || run.failure || (reuse.threads > 0 && !checks.trusted.has(kindOf(run)))) {
    const fresh = await inNewThreads();
    checks.hasDiffered ||= !isSame(fresh, run);
    checks.trusted.add(kindOf(fresh));
    return fresh;
  }
  if (!isCompared || isSame(run, await again('reused').catch(() => {}))) return run;
  checks.hasDiffered = true;
  return inNewThreads();
}

const isSame = (run: Run, other: Run | void): boolean => String(run.source) === String(other?.source);

function kindOf(run: Run): RunVerdict | 'crash' {
  const { verdict, hasCrashed } = outcomeOf(run);
  return hasCrashed && verdict !== 'violation' ? 'crash' : verdict;
}

/** What is known about reused threads. */
interface Checks {
  tests: number;
  restarts?: 'seen' | 'compared';
  /** The kinds of outcomes that need no repetition in new threads. */
  readonly trusted: Set<RunVerdict | 'crash'>;
  hasDiffered: boolean;
}

/** The keys are a system and its settings. */
const allChecks = new Map<string, Checks>();

function checksOf({ plan, settings }: PreparedTest): Checks {
  const key = JSON.stringify([plan.system, settings]);
  const checks = allChecks.get(key) ?? {
    tests: 0,
    trusted: new Set(['pass', 'undecided']),
    hasDiffered: false,
  };
  allChecks.set(key, checks);
  return checks;
}

/** Whether {@link tryTest} reuses threads for this system and its settings. */
export const reusesThreads = (prepared: PreparedTest): boolean =>
  prepared.environment.reuseThreads !== undefined && !checksOf(prepared).hasDiffered;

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

export const outcomeOf = ({ plan, result, marks }: Run): Required<Outcome> => ({
  verdict: result.verdict,
  hasCrashed: !plan.requires.allowCrashes && marks.some(({ name }) => name === 'crash'),
});

/**
 * {@link searchSwarm} for a caller in another process.
 *
 * @param limitMs no further test begins if it would probably end after this time. The first one always runs.
 */
export async function summarizeSwarm(swarm: Test, limitMs = Infinity): Promise<readonly Tried[]> {
  const began = performance.now();
  const tried: Tried[] = [];
  let last = began;
  for await (const test of searchSwarm(swarm)) {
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
