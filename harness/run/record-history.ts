/**
 * The first half of a run, which starts the cluster and records a history under load and faults. On the `vm` runtime,
 * this code runs in the guest.
 */
import { addAbortListener } from 'node:events';
import { escapeControls } from 'knossos-js/results';
import { drive } from '../drive/drive.ts';
import type { DriveRequest, DriveSummary, Progress } from '../drive/request.ts';
import { ClientError, LabrysError, NodeError } from '../errors.ts';
import { needFailingDisks } from '../fault.ts';
import { VIOLATION_ENTRY } from '../record/run-log.ts';
import type { CutShort } from '../judge/statistics.ts';
import { parseNemesis } from '../plan/parse.ts';
import { openEnvironment, type OpenTest } from '../plan/prepare.ts';
import { ignoringFullDisk } from '../record/full-disk.ts';
import type { Log } from '../record/run-log.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Cluster } from '../runtime.ts';
import { firstError } from '../support/inspect-error.ts';
import type { Interrupts } from '../support/interrupt.ts';
import { waitingFor } from '../support/waiting.ts';
import { watchCapacity } from './capacity.ts';
import { checkLogs, judgesLogs, recordPrintedStatus } from './check-logs.ts';
import type { ClusterTeardown } from './cluster-teardown.ts';
import { errorMessage } from './error-message.ts';
import { memoryStore, type Print, type Recording, type Store } from './store.ts';
import { UnhandledErrors } from './unhandled-errors.ts';
import { rarePathsOf, takenPaths } from './rare-paths.ts';
import { watchHistory, type HistoryWatch } from './watch-history.ts';
import { addRecipe } from '../support/secrets.ts';

/** The callbacks that keep the caller of a run informed while the history is being recorded. */
export interface LoadObserver {
  readonly print: Print;
  /** Receives the progress about four times per second while the load is running. */
  readonly update?: (now: Progress) => void;
  /**
   * Called when all nodes are ready. The load begins once the returned promise resolves. The signal is aborted if the
   * run must end.
   */
  readonly beforeLoad?: (cluster: Cluster, prepared: OpenTest, signal: AbortSignal) => Promise<void>;
}

/** How long to wait for the last output of killed nodes to arrive from other machines. */
const LAST_OUTPUT_MS = 1000;

/** A run whose history is being recorded. */
export interface Running {
  readonly prepared: OpenTest;
  readonly store: Omit<Store, 'keepResult' | 'finish' | typeof Symbol.asyncDispose>;
  readonly teardown: ClusterTeardown;
  readonly observer: LoadObserver;
  readonly interrupts: Pick<Interrupts, 'stop' | 'abandon'>;
}

export interface Recorded {
  readonly events?: number;
  readonly failure?: LabrysError;
  readonly cutShort?: CutShort;
}

/**
 * Runs the test and records its history. If the run ends early, the reason is recorded in the history as well. A
 * cluster of real nodes still exists when this function returns, and the caller must remove it.
 */
export async function recordHistory(run: Running): Promise<Recorded> {
  try {
    using recording = run.store.record();
    try {
      return await recordEvents(run, recording);
    } catch (thrown) {
      const failed = failureOf(thrown, run);
      // The driver records when the machine was busy, but it may not have begun, or may have been cut off.
      const { time } = run.prepared.environment;
      const [slowdown, now] = [Math.floor(time.slowdown?.() ?? 1), time.now()];
      if (slowdown > 1)
        recording.recorder.annotate('busy', 'the machine was busy', {
          details: { since: now, until: now, slowdown },
        });
      annotateEnd(recording.recorder, failed.cutShort);
      return failed;
    }
  } catch (thrown) {
    // The history itself cannot be written, so the failure cannot be recorded in it.
    return failureOf(thrown, run);
  }
}

/**
 * Converts an error into the reason why the run ended early. An error that is neither a `LabrysError` nor caused by an
 * interruption is a bug in Labrys, and is rethrown.
 */
export function failureOf(
  thrown: unknown,
  { store, interrupts }: Running,
): Recorded & { readonly cutShort: CutShort } {
  const error = firstError(thrown);
  const isAborted =
    interrupts.abandon.aborted || (interrupts.stop.aborted && (error as Error).name === 'AbortError');
  if (!(error instanceof LabrysError) && !isAborted) throw error;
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

/** Records in the history why the run ended early, so that `labrys check` reaches the same verdict later. */
export function annotateEnd(
  recorder: Pick<Recorder, 'annotate'>,
  { why, message, faultyClient, output }: CutShort,
): void {
  if (output)
    recorder.annotate(why, message, { nodes: [output.node], details: { lastLines: output.lastLines } });
  else recorder.annotate(why, message, faultyClient ? { details: { faultyClient } } : undefined);
}

async function recordEvents(run: Running, recording: Recording): Promise<Recorded> {
  const { prepared, store, teardown, observer, interrupts } = run;
  const { environment } = prepared;
  const watch = watchHistory(prepared, recording.recorder, store);
  const { recorder } = watch ?? recording;
  let hasViolation = false;
  const isSimulated = prepared.runtime.traits.hasVirtualTime;
  const violation = new AbortController();
  const ended = new AbortController();
  // The history's clock starts when the nodes are ready, so earlier errors are recorded at that time.
  let untilReady: (() => void)[] | undefined = [];
  const reportUnhandled = (what: string, lastLines: readonly string[]): void => {
    observer.print(what);
    const annotate = (): void =>
      void ignoringFullDisk(() => recorder.annotate('client failure', what, { details: { lastLines } }));
    if (untilReady) untilReady.push(annotate);
    else if (!ended.signal.aborted) annotate();
  };
  // Watch for unhandled errors only if the nodes are real. The simulation passes such errors on to its simulated nodes.
  using unhandled = isSimulated ? undefined : new UnhandledErrors(reportUnhandled);
  const system = unhandled?.watch(prepared.system, prepared.workload.reads ?? []) ?? prepared.system;
  const { needsFinalPhase } = prepared.workload;
  const full = new AbortController();
  const endOfLoad = needsFinalPhase ? AbortSignal.any([full.signal, violation.signal]) : full.signal;
  using _capacity =
    store.folder === undefined
      ? undefined
      : watchCapacity(prepared, store.folder, (reason) => {
          observer.print(`Ending the load early, because ${reason}. The history will be checked.`);
          full.abort(new Error(`its load had to end early, because ${reason}`));
        });
  const signal = AbortSignal.any([
    interrupts.stop,
    ...(needsFinalPhase ? [] : [violation.signal]),
    ...(unhandled ? [unhandled.signal] : []),
  ]);
  // Node keeps a combined signal alive for as long as it has a listener, and this listener holds the whole simulation.
  using _listener = addAbortListener(signal, () => environment.trace?.end());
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

  const plannedMs = prepared.plan.phases.reduce((sum, { seconds = 0 }) => sum + 1000 * seconds, 0);
  const running = environment.run(async (): Promise<Recorded> => {
    using preparing = new DisposableStack();
    preparing.use(waitingFor('the nodes to be created'));
    const cluster = await provision(prepared, store.logFolder, log, interrupts.abandon);
    preparing.use(waitingFor('the nodes to be ready and set up'));
    teardown.cluster = cluster;
    if (!watch?.isBesideSimulation) watchUntil(ended.signal);
    try {
      const { failure, events } = await driveCluster(
        { ...prepared, system },
        cluster,
        { ...recording, recorder },
        {
          log,
          signal,
          endOfLoad,
          onReady: (version) => {
            preparing.dispose();
            store.begin(version);
            for (const annotate of untilReady ?? []) annotate();
            untilReady = undefined;
          },
          onProgress:
            update && ((now) => update({ ...now, hasViolation, isStopping: violation.signal.aborted })),
          beforeLoad:
            beforeLoad &&
            (() =>
              environment.outside(() => {
                environment.trace?.end();
                return beforeLoad(cluster, prepared, signal);
              })),
        },
      );
      const mistake = failure instanceof ClientError ? failure : unhandled?.mistake;
      const error = mistake ?? failure;
      if (error !== undefined) annotateEnd(recorder, failedWith(error));
      else if (interrupts.stop.aborted) annotateEnd(recorder, INTERRUPTED);
      else if (violation.signal.aborted) annotateEnd(recorder, STOPPED_AT_VIOLATION);
      else if (full.signal.aborted)
        annotateEnd(recorder, { why: 'interrupted', message: (full.signal.reason as Error).message });
      return { events, failure: mistake };
    } finally {
      ended.abort();
      // Shut down a simulated cluster now, because its nodes write their logs only when they exit.
      if (isSimulated) await teardown.takeDown();
    }
  }, plannedMs);
  const recorded = await running.finally(() => {
    left.abort();
    ended.abort();
  });
  if (!isSimulated && judgesLogs(prepared)) {
    await teardown.killNodes();
    await environment.time.sleep(LAST_OUTPUT_MS);
  }
  await checkLogs(prepared, store.logFolder, recorder);
  if (store.folder !== undefined) await recordPrintedStatus(prepared, store.folder, recorder);
  // Verify that the seed reproduces the run. This is needed only for runs saved to disk, because only those are
  // presented to users as reproducible.
  if (store.folder !== undefined && !interrupts.stop.aborted) {
    const difference = await differenceOnRepeating(prepared);
    if (difference !== undefined) recorder.annotate('unrepeatable', difference);
  }
  return recorded;
}

function provision(prepared: OpenTest, folder: string, log: Log, signal: AbortSignal): Promise<Cluster> {
  const { plan, system, settings, faults, environment, upgrade, initialCopies } = prepared;
  return environment.runtime.provision(
    {
      run: plan.run,
      folder,
      nodes: plan.nodes,
      ports: system.ports,
      failingDisks: needFailingDisks(faults.values()),
      recipe: (self, members) => addRecipe(system.recipe(self, members, settings)),
      upgrade,
      initialCopies,
      log,
    },
    signal,
  );
}

function driveCluster(
  { plan, options, system, settings, workload, faults, runtime, environment }: OpenTest,
  cluster: Cluster,
  { recorder, messageLog, statusLog, journal, clientLog, readLog }: Recording,
  control: Pick<DriveRequest, 'log' | 'signal' | 'endOfLoad' | 'onReady' | 'onProgress' | 'beforeLoad'>,
): Promise<DriveSummary> {
  return drive({
    plan,
    system: environment.system ?? system,
    settings,
    workload,
    faults: [...faults.values()],
    namedVariants: parseNemesis(options.nemesis ?? 'none').flatMap(({ variant }) => variant ?? []),
    cluster,
    time: environment.time,
    traits: runtime.traits,
    recorder,
    messageLog,
    statusLog,
    journal,
    clientLog,
    rarePathsAt:
      readLog && (async (node) => takenPaths(rarePathsOf({ system, settings, plan }), await readLog(node))),
    ...control,
  });
}

/**
 * Announces the first violation while the run is still in progress, and stops the run if the plan has
 * `stopOnViolation`.
 */
export async function announceViolation(
  { prepared, store, observer }: Running,
  watch: HistoryWatch,
  { found, stop, ended }: { found: () => void; stop: AbortController; ended: AbortSignal },
): Promise<void> {
  const { stopOnViolation } = prepared.plan;
  try {
    const explanation = await watch.firstViolation(ended);
    found();
    if (watch.isBesideSimulation) store.saveHistory();
    store.log({ message: VIOLATION_ENTRY, explanation });
    const next = stopOnViolation
      ? 'Healing faults and checking the history.'
      : 'The run continues. Press Ctrl-C to end it and get a report.';
    observer.print(`Violation: ${escapeControls(explanation)} ${next}`);
    if (stopOnViolation) stop.abort(new Error('a violation was found'));
  } catch (error) {
    if (!ended.aborted)
      store.log({ message: 'the checks during the run failed', reason: (error as Error).message });
  }
}

/**
 * Verifies that a finished simulation of Node programs was deterministic, by rerunning its beginning. Returns the first
 * event that differs, or undefined if none does.
 */
async function differenceOnRepeating(prepared: OpenTest): Promise<string | undefined> {
  const { environment: first } = prepared;
  if (first.trace === undefined || first.trace.isEmpty) return undefined;
  const environment = openEnvironment(prepared);
  const { trace = first.trace } = environment;
  const again = { ...prepared, environment };
  await using store = await memoryStore(again, '');
  const [{ log, begin: onReady }, { signal }] = [store, new AbortController()];
  // There is no need to dispose of this cluster, because its threads end with the simulation.
  const repeat = async (): Promise<unknown> =>
    driveCluster(again, await provision(again, '', log, signal), store.record(), { log, signal, onReady });
  try {
    await environment.run(() => Promise.race([repeat(), trace.completed]));
  } catch (error) {
    // If the rerun fails, compare the traces anyway. The events before the failure show where it diverged.
    if (!(error instanceof LabrysError)) throw error;
  }
  return first.trace.firstDifference(trace);
}
