/** The engine, which takes every test from its plan to its verdict. */
import { addAbortListener } from 'node:events';
import { rmSync } from 'node:fs';
import { resolve } from 'node:path';
import type { History } from 'knossos-js';
import type { Progress } from '../drive/request.ts';
import type { LabrysError } from '../errors.ts';
import { readForJudge } from '../judge/in-parts.ts';
import { judge, limitsFor, type JudgeOptions } from '../judge/judge.ts';
import type { HistorySource } from '../judge/read-history.ts';
import type { Plan } from '../record/plan.ts';
import { openEnvironment, type PreparedTest } from '../plan/prepare.ts';
import type { RuntimeEnvironment } from '../plan/select-runtime.ts';
import type { TestOptions } from '../plan/test-options.ts';
import type { Result } from '../record/result.ts';
import type { Interrupts } from '../support/interrupt.ts';
import { requireCapacity, roomIn } from './capacity.ts';
import { printWhileChecking } from './checking-line.ts';
import { ClusterTeardown } from './cluster-teardown.ts';
import { folderStore } from './folder-store.ts';
import { recordHistory, type LoadObserver } from './record-history.ts';
import { memoryStore } from './store.ts';
import type { Annotation } from '../record/annotations.ts';

export type { Progress };

/** The callbacks that keep the caller informed while a run is in progress. */
export interface Observer extends LoadObserver {
  /** Called when the run has a plan and a directory, before anything is started. */
  readonly onStart?: (plan: Plan) => void;
  /**
   * Called as soon as the verdict is known and recorded. Only afterward does Labrys determine which other models the
   * history satisfies, and write the report.
   */
  readonly onVerdict?: (run: Pick<Run, 'plan' | 'result'>) => void;
  /**
   * Called when a violation's report has been written, but the violation still has to be confirmed by a run in fresh
   * threads. See {@link recordConfirmed}.
   */
  readonly onUnconfirmed?: (run: Pick<Run, 'plan' | 'result'> & { readonly folder: string }) => void;
  /**
   * Called when a violation that was found in reused threads did not recur in fresh threads. The directory of the
   * unconfirmed run is then removed.
   */
  readonly onWithdrawn?: () => void;
}

export interface EngineOptions extends Pick<TestOptions, 'keepData'> {
  /**
   * The results directory, in which a subdirectory is created for the run. If it is omitted, the run is recorded in
   * memory and must be simulated.
   */
  readonly results?: string;
  /** The directory for the nodes' output, if the run is recorded in memory. See {@link memoryStore}. */
  readonly logFolder?: string;
  /**
   * The environment in which to run the test. It must not have been used before. Pass one if it needs special setup,
   * for example to reuse threads. By default, a new environment is created.
   */
  readonly environment?: RuntimeEnvironment | undefined;
  readonly observer?: Observer;
  /**
   * The signals that interrupt the run. If `discard` is aborted before the history is complete, the cluster and the
   * run's directory are removed without a check, and the run rejects with the signal's reason.
   */
  readonly interrupts?: Pick<Interrupts, 'stop' | 'abandon'> & { readonly discard?: AbortSignal };
  /**
   * Controls whether to compute the consistency map, which shows which other models the history satisfies. See
   * {@link JudgeOptions.needsMap}.
   */
  readonly needsMap?: JudgeOptions['needsMap'];
  /**
   * The time at which the test began, according to `performance.now()`. Set this if the test was first searched for in
   * memory, so that the search counts toward its duration.
   */
  readonly began?: number;
}

/** A finished run, including its verdict. */
export interface Run {
  readonly plan: Plan;
  /** The run's directory, or undefined if the run was recorded in memory. */
  readonly folder: string | undefined;
  readonly result: Result;
  /** The history, or a sample of it if it was checked in parts. See {@link RunHistory}. */
  readonly history: History;
  readonly annotations: readonly Annotation[];
  /** The directory or buffer from which the history was read. */
  readonly source: HistorySource;
  /** The number of events that the driver counted. See {@link DriveSummary.events}. */
  readonly events: number;
  /**
   * The number of array elements in simulated messages and on simulated disks. See
   * {@link SimulationEnvironment.elements}.
   */
  readonly elements: number;
  /** The error that prevented the cluster from starting, or that showed the system's client to be faulty. */
  readonly failure: LabrysError | undefined;
  readonly interrupted: boolean;
}

/**
 * Runs a prepared test and reaches a verdict. It provisions the cluster, generates load while injecting faults, checks
 * the history, removes the cluster, and writes the report. This function is used for every test, whether it runs on its
 * own, in a swarm, in a nightly run, during shrinking, or from a test file.
 *
 * If the cluster does not start, the verdict is `could-not-run`. The function rejects with an {@link EnvironmentError}
 * only if the plan or the result cannot be written, and with a {@link UsageError} if the test is too long for this
 * machine.
 */
export async function runTest(test: PreparedTest, options: EngineOptions = {}): Promise<Run> {
  if (options.results !== undefined) requireCapacity(test, roomIn(resolve(options.results)));
  const { environment = openEnvironment(test) } = options;
  const prepared = { ...test, environment };
  const {
    results,
    observer = { print: () => {} },
    keepData = 'violation',
    began = performance.now(),
  } = options;
  const never = new AbortController().signal;
  const { stop = never, abandon = never, discard } = options.interrupts ?? {};
  const interrupts = { stop: discard ? AbortSignal.any([stop, discard]) : stop, abandon };
  const { print } = observer;
  using discarded = new DisposableStack();
  await using store =
    results === undefined
      ? await memoryStore(prepared, options.logFolder)
      : folderStore(prepared, resolve(results), print, began);
  const { folder } = store;
  observer.onStart?.(store.plan);
  // The cluster stays up until the verdict is known, because the verdict determines whether the nodes' data is saved.
  await using teardown = new ClusterTeardown(store.log, print);
  // The nodes of a discarded run are removed while it is still running, so its remaining messages would mislead.
  const untilDiscarded = { ...observer, print: (line: string) => void (discard?.aborted || print(line)) };
  const run = {
    prepared: { ...prepared, plan: store.plan },
    store,
    teardown,
    observer: untilDiscarded,
    interrupts,
  };
  const recorded =
    prepared.plan.runtime === 'vm'
      ? (await import('./vm/record-in-guest.ts')).recordInGuest(run, keepData === 'always')
      : recordHistory(run);
  if (discard && (await isAbortedDuring(recorded, discard))) {
    // Healing some faults takes a minute, but it ends at once when the nodes are gone. Nodes that Labrys did not start
    // must be healed first, because they may outlive the run, or Compose may be recreating one of them.
    await Promise.allSettled([recorded, teardown.hasOwnNodes ? teardown.takeDown() : Promise.resolve()]);
    discarded.defer(() => folder && rmSync(folder, { recursive: true, force: true }));
    throw discard.reason;
  }
  const { events = 0, failure, cutShort } = await recorded;
  const stopped = teardown.killNodes();
  const { plan } = store;
  const source = store.history();
  const read = await readForJudge({ ...prepared, plan }, source, { signal: interrupts.abandon, print });
  let result;
  {
    using progress = printWhileChecking(print, limitsFor(plan, read).seconds);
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
    await teardown.keepData(() => environment.saveData?.(folder));
  await teardown.takeDown();
  await store.finish(result, read);
  const { history, annotations } = read;
  return {
    plan,
    folder,
    result,
    history,
    annotations,
    source,
    events,
    elements: environment.elements?.() ?? 0,
    failure,
    interrupted: stop.aborted,
  };
}

/** Waits until `work` has settled or the signal is aborted, and returns whether it is aborted. */
async function isAbortedDuring(work: Promise<unknown>, signal: AbortSignal): Promise<boolean> {
  const aborted = Promise.withResolvers<unknown>();
  using _listener = addAbortListener(signal, aborted.resolve);
  await Promise.race([Promise.allSettled([work]), aborted.promise]);
  return signal.aborted;
}
