import { mkdirSync } from 'node:fs';
import { readJsonl, type History, type Mark, type Verdict } from 'knossos-js';
import { ClientError, LabrysError } from '../errors.ts';
import { needFailingDisks } from '../fault.ts';
import { drive } from '../drive/drive.ts';
import type { DriveSummary } from '../drive/request.ts';
import { memoryRecorder, type Recorder } from '../record/recorder.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import { checkedOf } from '../judge/checked.ts';
import { resultOf } from '../judge/result-of.ts';
import { survey } from '../judge/survey.ts';
import { registerRun } from '../provision/run-registry.ts';
import type { Cluster } from '../runtime.ts';
import { checkLogs, needsLogs } from './check-logs.ts';
import { divideSwarm, isBudgetSpent, type Work } from '../plan/divide-swarm.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { selectRuntime } from '../plan/select-runtime.ts';
import type { TestOptions } from '../cli/test-command.ts';

export interface SimulatedRun {
  readonly history: History;
  readonly marks: readonly Mark[];
  readonly verdicts: readonly Verdict[];
  /** See {@link DriveSummary.events}. */
  readonly events: number;
  /** The contents of `history.jsonl`. */
  readonly text: string;
}

const checkMs = 20_000;

/** The result that `labrys test` has for the same run, without files. */
export function resultOfSimulated(
  { plan, workload }: Pick<PreparedTest, 'plan' | 'workload'>,
  { history, marks, verdicts }: SimulatedRun,
): Result {
  return resultOf({
    folder: '',
    plan,
    survey: survey(history, marks, workload, plan.workload.options, plan),
    surveyProblems: [],
    checks: verdicts.map((verdict) => checkedOf(verdict, history, marks)),
    cutShort: undefined,
    checkMs: 0,
  });
}

export interface SwarmTest {
  readonly prepared: PreparedTest;
  readonly run: SimulatedRun;
  readonly result: Result;
}

/** Simulate the tests of a swarm one after the other, up to the first violation. Without `--time`, until {@link isBudgetSpent}. */
export async function* simulateSwarm(system: string, swarm: TestOptions): AsyncGenerator<SwarmTest> {
  const done: Work[] = [];
  for (const options of divideSwarm(swarm)) {
    if (swarm.time === undefined && isBudgetSpent(done)) return;
    const prepared = await prepare(system, options);
    const run = await simulateTest(prepared);
    const result = resultOfSimulated(prepared, run);
    yield { prepared, run, result };
    if (result.verdict === 'violation') return;
    const ofPrograms = prepared.system.simulation === undefined;
    const elements = prepared.environment.elements?.() ?? 0;
    done.push({
      events: run.events,
      elements,
      operations: run.history.length,
      marks: run.marks.length,
      ofPrograms,
    });
  }
}

/**
 * Run a simulated test and check it, in this thread and without a report. The history is that of `labrys test`.
 *
 * @param folder for the output and messages of the nodes. Without one, they are not recorded, unless a check
 * needs them: then the folder is removed at the end, or by `labrys clean`.
 */
export async function simulateTest(prepared: PreparedTest, folder = ''): Promise<SimulatedRun> {
  const { plan, system, settings, environment } = prepared;
  const key = JSON.stringify([plan.system, settings]);
  const compared = comparedVerdicts.get(key) ?? [];
  if (environment.reuseThreads === undefined || compared === 'differed')
    return simulateOnce(prepared, folder);
  const reuse = environment.reuseThreads();
  const run = await simulateOnce(prepared, folder).catch((error: unknown) => {
    if (reuse.threads === 0) throw error;
  });
  const verdict = run && resultOfSimulated(prepared, run).verdict;
  if (run && (reuse.threads === 0 || compared.includes(verdict as RunVerdict))) return run;
  const fresh = await selectRuntime(system, plan.system, plan.seed, settings);
  const again = await simulateOnce({ ...prepared, environment: fresh }, folder);
  comparedVerdicts.set(key, verdict && run?.text === again.text ? [...compared, verdict] : 'differed');
  return again;
}

/**
 * A Node program could leave something behind in its thread. So the first run with each verdict is repeated in
 * new threads. If the histories differ, threads are not reused any more. The keys are a system and its settings.
 */
const comparedVerdicts = new Map<string, readonly RunVerdict[] | 'differed'>();

async function simulateOnce(prepared: PreparedTest, folder: string): Promise<SimulatedRun> {
  if (folder === '' && needsLogs(prepared)) {
    await using registration = await registerRun({ run: prepared.plan.run, folders: [] });
    return await simulateOnce(prepared, registration.folder);
  }
  const { plan, workload, environment } = prepared;
  if (folder !== '') mkdirSync(folder, { recursive: true });
  const recorder = memoryRecorder(environment.time);
  const events = await environment.run(async () => {
    await using cluster = await provision(prepared, folder);
    const { failure, events: count } = await driveQuietly(prepared, cluster, recorder);
    if (failure instanceof ClientError) throw failure;
    if (failure !== undefined) recorder.mark('failed', failure.message);
    return count;
  });
  await checkLogs(prepared, folder, recorder);
  const bytes = recorder.bytes();
  const { history, marks } = readJsonl(bytes);
  const now = (): number => performance.now();
  const verdicts: Verdict[] = [];
  for (const checker of workload.checkers(plan.workload.options))
    verdicts.push(
      await checker.check(history, {
        now,
        deadline: now() + checkMs,
        memoryBytes: 2 ** 29,
        nodes: plan.nodes,
      }),
    );
  return {
    history,
    marks,
    events,
    verdicts,
    get text() {
      return String(bytes);
    },
  };
}

/**
 * Run the beginning of a simulated test of Node programs again, after the test itself. Returns the first event that differs, or
 * undefined if there is none.
 */
export async function differenceOnRepeating(prepared: PreparedTest): Promise<string | undefined> {
  const { plan, system, settings, environment: first } = prepared;
  if (first.trace === undefined) return undefined;
  const environment = await selectRuntime(system, plan.system, plan.seed, settings);
  const { trace = first.trace } = environment;
  const again = { ...prepared, environment };
  // The cluster is not disposed. Its threads end with the simulation.
  const repeat = async (): Promise<unknown> =>
    driveQuietly(again, await provision(again, ''), memoryRecorder(environment.time));
  try {
    await environment.run(() => Promise.race([repeat(), trace.completed]));
  } catch (error) {
    // The events before it tell how this run came to fail.
    if (!(error instanceof LabrysError)) throw error;
  }
  return first.trace.firstDifference(trace);
}

const log = (): void => {};

function provision(
  { plan: { run, nodes }, system, settings, faults, environment }: PreparedTest,
  folder: string,
): Promise<Cluster> {
  return environment.runtime.provision(
    {
      run,
      folder,
      nodes,
      ports: system.ports,
      failingDisks: needFailingDisks(faults.values()),
      recipe: (self, members) => system.recipe(self, members, settings),
      log,
    },
    new AbortController().signal,
  );
}

function driveQuietly(prepared: PreparedTest, cluster: Cluster, recorder: Recorder): Promise<DriveSummary> {
  const { plan, settings, workload, faults, environment } = prepared;
  const { time, system = prepared.system } = environment;
  const { signal } = new AbortController();
  return drive({
    plan,
    system,
    settings,
    workload,
    faults: [...faults.values()],
    cluster,
    time,
    recorder,
    log,
    signal,
  });
}
