/** The engine: the one way from a plan to a verdict. */
import { resolve } from 'node:path';
import type { History, Mark } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import { drive } from '../drive/drive.ts';
import type { DriveRequest, DriveSummary, Progress } from '../drive/request.ts';
import { ClientError, LabrysError, NodeError } from '../errors.ts';
import { needFailingDisks } from '../fault.ts';
import { judge, type JudgeOptions } from '../judge/judge.ts';
import { readHistory, type HistorySource } from '../judge/read-history.ts';
import type { CutShort } from '../judge/survey.ts';
import type { Plan } from '../record/plan.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { selectRuntime } from '../plan/select-runtime.ts';
import type { TestOptions } from '../plan/test-options.ts';
import type { Log } from '../record/run-log.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Result } from '../record/result.ts';
import type { Cluster } from '../runtime.ts';
import { firstError } from '../support/inspect-error.ts';
import type { Interrupts } from '../support/interrupt.ts';
import { checkLogs, needsLogs } from './check-logs.ts';
import { checkProgress } from './check-progress.ts';
import { ClusterTeardown } from './cluster-teardown.ts';
import { errorMessage } from './error-message.ts';
import { folderStore, memoryStore, type Print, type Recording, type Store } from './store.ts';
import { UnawaitedErrors } from './unawaited-errors.ts';
import { watchHistory, type HistoryWatch } from './watch-history.ts';

export type { Progress };

/** What the caller of a run is told while it goes on. */
export interface Observer {
  readonly print: Print;
  /** The run has its plan and its folder. Nothing has been started yet. */
  readonly onStart?: (plan: Plan) => void;
  /** The verdict is known, and recorded. The consistency map and the report are still to come. */
  readonly onVerdict?: (run: Pick<Run, 'plan' | 'result'>) => void;
  /** Called about four times per second of the load. */
  readonly update?: (now: Progress) => void;
  /** All nodes are ready. The load begins when this has resolved. The signal is aborted if the run must end. */
  readonly beforeLoad?: (cluster: Cluster, prepared: PreparedTest, signal: AbortSignal) => Promise<void>;
}

export interface RunOptions extends Pick<TestOptions, 'keepData'> {
  /** The folder in which the run gets a folder of its own. Without it, the run is recorded in memory, and must be simulated. */
  readonly results?: string;
  /** For a run in memory: see {@link memoryStore}. */
  readonly logFolder?: string;
  readonly observer?: Observer;
  readonly interrupts?: Pick<Interrupts, 'stop' | 'abandon'>;
  /** See {@link JudgeOptions.needsMap}. */
  readonly needsMap?: JudgeOptions['needsMap'];
  /** When the test began, by `performance.now()`, if a search came first. */
  readonly began?: number;
}

/** A run that has its verdict. */
export interface Run {
  readonly plan: Plan;
  /** Undefined for a run in memory. */
  readonly folder: string | undefined;
  readonly result: Result;
  readonly history: History;
  readonly marks: readonly Mark[];
  /** Where the history was read from. */
  readonly source: HistorySource;
  /** See {@link DriveSummary.events}. */
  readonly events: number;
  /** The error that kept the cluster from starting, or that shows its client to be wrong. */
  readonly failure: LabrysError | undefined;
  readonly interrupted: boolean;
}

/** The time that the last output of killed nodes gets to arrive from other machines. */
const LAST_OUTPUT_MS = 1000;

/**
 * Take a prepared test to its verdict: provision the cluster, generate load under faults, judge the history, remove the cluster,
 * and write the report. A single test, a swarm, a night, `shrink` and the tests of a test file all do this.
 *
 * A cluster that does not start gives the verdict `could-not-run`. Rejects with an {@link EnvironmentError} only if the plan or
 * the result cannot be written.
 */
export async function runTest(prepared: PreparedTest, options: RunOptions = {}): Promise<Run> {
  const {
    results,
    observer = { print: () => {} },
    keepData = 'violation',
    began = performance.now(),
  } = options;
  const { interrupts = { stop: new AbortController().signal, abandon: new AbortController().signal } } =
    options;
  const { print } = observer;
  await using store =
    results === undefined
      ? await memoryStore(prepared, options.logFolder)
      : folderStore(prepared, resolve(results), print, began);
  const { folder } = store;
  observer.onStart?.(store.plan);
  // The cluster remains until the verdict tells whether to keep the nodes' data.
  await using teardown = new ClusterTeardown(store.log, print);
  const run = { prepared: { ...prepared, plan: store.plan }, store, teardown, observer, interrupts };
  const { events = 0, failure, cutShort } = await recordHistory(run);

  const stopped = teardown.killNodes();
  const { plan } = store;
  const source = store.history();
  const read = readHistory(source);
  let result;
  {
    using progress = checkProgress(print, plan.check.seconds);
    result = await judge({ ...prepared, plan }, read, {
      folder,
      cutShort,
      signal: interrupts.abandon,
      needsMap: options.needsMap,
      onResult: (known) => store.keepResult(known),
      onVerdict: (known) => {
        progress[Symbol.dispose]();
        observer.onVerdict?.({ plan, result: known });
      },
    });
  }
  await stopped;
  const isDataWanted = keepData === 'always' || (keepData === 'violation' && result.verdict === 'violation');
  if (folder !== undefined && isDataWanted && !interrupts.abandon.aborted)
    await teardown.keepData(() => prepared.environment.saveData?.(folder));
  await teardown.takeDown();
  await store.finish(result, read);
  const { history, marks } = read;
  return {
    plan,
    folder,
    result,
    history,
    marks,
    source,
    events,
    failure,
    interrupted: interrupts.stop.aborted,
  };
}

/** A run whose history is being recorded. */
interface Running {
  readonly prepared: PreparedTest;
  readonly store: Store;
  readonly teardown: ClusterTeardown;
  readonly observer: Observer;
  readonly interrupts: Pick<Interrupts, 'stop' | 'abandon'>;
}

interface Recorded {
  readonly events?: number;
  readonly failure?: LabrysError;
  readonly cutShort?: CutShort;
}

/** Record the history, and in it why the run ended early, if it did. Real nodes are still up afterwards. */
async function recordHistory(run: Running): Promise<Recorded> {
  try {
    using recording = run.store.record();
    try {
      return await recordEvents(run, recording);
    } catch (thrown) {
      const failed = failureOf(thrown, run);
      markEnd(recording.recorder, failed.cutShort);
      return failed;
    }
  } catch (thrown) {
    // The history itself cannot be written.
    return failureOf(thrown, run);
  }
}

/** Why a run has ended. Other errors are bugs of Labrys, and are thrown again. */
function failureOf(
  thrown: unknown,
  { store, interrupts }: Running,
): Recorded & { readonly cutShort: CutShort } {
  const error = firstError(thrown);
  if (!(error instanceof LabrysError) && !interrupts.abandon.aborted) throw error;
  const failure = error instanceof LabrysError ? error : undefined;
  const isInterrupted = interrupts.stop.aborted && !(error instanceof ClientError);
  const cutShort = isInterrupted ? INTERRUPTED : failedWith(error as Error);
  store.log({ message: 'could not run', error: cutShort.message });
  if (thrown instanceof SuppressedError)
    store.log({ message: 'clean-up failed', reason: (thrown.error as Error).message });
  return { failure, cutShort };
}

const INTERRUPTED: CutShort = { why: 'interrupted', message: 'it was interrupted' };
const STOPPED_AT_VIOLATION: CutShort = { why: 'interrupted', message: 'it was stopped at a violation' };

const failedWith = (error: Error): CutShort => ({
  why: 'failed',
  message: errorMessage(error),
  faultyClient: error instanceof ClientError,
  ...(error instanceof NodeError && { output: { node: error.node, lastLines: error.lastLines } }),
});

/** So `labrys check` gives the same verdict later. */
function markEnd(recorder: Recorder, { why, message, faultyClient, output }: CutShort): void {
  if (output) recorder.mark(why, message, { nodes: [output.node], details: { lastLines: output.lastLines } });
  else recorder.mark(why, message, faultyClient ? { details: { faultyClient } } : undefined);
}

async function recordEvents(run: Running, recording: Recording): Promise<Recorded> {
  const { prepared, store, teardown, observer, interrupts } = run;
  const { plan, environment } = prepared;
  const watch = watchHistory(prepared, recording.recorder, store);
  const { recorder } = watch ?? recording;
  let hasViolation = false;
  const isSimulated = plan.runtime === 'sim';
  const violation = new AbortController();
  const ended = new AbortController();
  // The simulation delivers such errors to its nodes.
  const unawaited = isSimulated ? undefined : new UnawaitedErrors();
  const signal = AbortSignal.any([
    interrupts.stop,
    violation.signal,
    ...(unawaited ? [unawaited.signal] : []),
  ]);
  signal.addEventListener('abort', () => environment.trace?.end());
  const log: Log = (line) => {
    store.log(line);
    if (typeof line['progress'] === 'string') observer.print(line['progress']);
  };
  const { beforeLoad, update } = observer;

  const watchUntil = (end: AbortSignal): void =>
    void (
      watch &&
      announceViolation(run, watch, { found: () => (hasViolation = true), stop: violation, ended: end })
    );
  const left = new AbortController();
  if (watch?.isBesideSimulation) watchUntil(left.signal);

  const running = environment.run(async (): Promise<Recorded> => {
    const cluster = await provision(prepared, store.logFolder, log, interrupts.abandon);
    teardown.cluster = cluster;
    if (!watch?.isBesideSimulation) watchUntil(ended.signal);
    try {
      const { failure, events } = await driveCluster(
        prepared,
        cluster,
        { ...recording, recorder },
        {
          log,
          signal,
          onReady: (version) => store.begin(version),
          onProgress: update && ((now) => update({ ...now, hasViolation })),
          beforeLoad:
            beforeLoad &&
            (() =>
              environment.outside(() => {
                environment.trace?.end();
                return beforeLoad(cluster, prepared, signal);
              })),
        },
      );
      const mistake = failure instanceof ClientError ? failure : unawaited?.mistake;
      const error = mistake ?? failure;
      if (error !== undefined) markEnd(recorder, failedWith(error));
      else if (interrupts.stop.aborted) markEnd(recorder, INTERRUPTED);
      else if (violation.signal.aborted) markEnd(recorder, STOPPED_AT_VIOLATION);
      return { events, failure: mistake };
    } finally {
      ended.abort();
      // In the simulation, the nodes' logs are written when they end.
      if (isSimulated) await teardown.takeDown();
    }
  });
  const recorded = await running.finally(() => left.abort());
  if (!isSimulated && needsLogs(prepared)) {
    await teardown.killNodes();
    await environment.time.sleep(LAST_OUTPUT_MS);
  }
  await checkLogs(prepared, store.logFolder, recorder);
  // Only a run in a folder tells users that its seed repeats it.
  if (store.folder !== undefined && !interrupts.stop.aborted) {
    const difference = await differenceOnRepeating(prepared);
    if (difference !== undefined) recorder.mark('unrepeatable', difference);
  }
  return recorded;
}

function provision(prepared: PreparedTest, folder: string, log: Log, signal: AbortSignal): Promise<Cluster> {
  const { plan, system, settings, faults, environment, upgrade } = prepared;
  return environment.runtime.provision(
    {
      run: plan.run,
      folder,
      nodes: plan.nodes,
      ports: system.ports,
      failingDisks: needFailingDisks(faults.values()),
      recipe: (self, members) => system.recipe(self, members, settings),
      upgrade,
      log,
    },
    signal,
  );
}

function driveCluster(
  { plan, system, settings, workload, faults, environment }: PreparedTest,
  cluster: Cluster,
  { recorder, messageLog, journal, clientLog }: Recording,
  control: Pick<DriveRequest, 'log' | 'signal' | 'onReady' | 'onProgress' | 'beforeLoad'>,
): Promise<DriveSummary> {
  return drive({
    plan,
    system: environment.system ?? system,
    settings,
    workload,
    faults: [...faults.values()],
    cluster,
    time: environment.time,
    recorder,
    messageLog,
    journal,
    clientLog,
    ...control,
  });
}

/** Tell of the first violation while the run goes on, and end the run if the plan says so. */
async function announceViolation(
  { prepared, store, observer }: Running,
  watch: HistoryWatch,
  { found, stop, ended }: { found: () => void; stop: AbortController; ended: AbortSignal },
): Promise<void> {
  const { stopOnViolation } = prepared.plan;
  try {
    const explanation = await watch.firstViolation(ended);
    found();
    if (watch.isBesideSimulation) store.saveHistory();
    store.log({ message: 'violation', explanation });
    const next = stopOnViolation
      ? 'Healing faults and checking the history.'
      : 'The run goes on; Ctrl-C ends it with a report.';
    observer.print(`Violation: ${escapeControls(explanation)} ${next}`);
    if (stopOnViolation) stop.abort(new Error('a violation was found'));
  } catch (error) {
    if (!ended.aborted)
      store.log({ message: 'the checks during the run failed', reason: (error as Error).message });
  }
}

/**
 * Run the beginning of a simulated test of Node programs again, after the test itself. Returns the first event that differs, or
 * undefined if there is none.
 */
async function differenceOnRepeating(prepared: PreparedTest): Promise<string | undefined> {
  const { plan, system, settings, environment: first } = prepared;
  if (first.trace === undefined) return undefined;
  const environment = await selectRuntime(system, plan.system, plan.seed, settings);
  const { trace = first.trace } = environment;
  const again = { ...prepared, environment };
  await using store = await memoryStore(again, '');
  const [{ log, begin: onReady }, { signal }] = [store, new AbortController()];
  // The cluster is not disposed. Its threads end with the simulation.
  const repeat = async (): Promise<unknown> =>
    driveCluster(again, await provision(again, '', log, signal), store.record(), { log, signal, onReady });
  try {
    await environment.run(() => Promise.race([repeat(), trace.completed]));
  } catch (error) {
    // The events before it tell how this run came to fail.
    if (!(error instanceof LabrysError)) throw error;
  }
  return first.trace.firstDifference(trace);
}
