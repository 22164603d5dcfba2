import type { ClientBinding } from '../client.ts';
import { EnvironmentError, LabrysError, UsageError } from '../errors.ts';
import { AssertionRecorder } from './watch/assertions.ts';
import { withCallbacks, type WatchedCallbacks } from './load/callbacks.ts';
import { readySeconds, startShare, untilAllReady } from './start/ready.ts';
import { withOwnKeys } from './start/own-keys.ts';
import type { DriveRequest, DriveSummary } from './request.ts';
import { RunDriver } from './run.ts';
import { startWorkload, type Started } from './start/start-workload.ts';
import { systemVersion } from './start/system-version.ts';
import { explain, withTimeout } from './timeout.ts';

/**
 * Runs a plan against a cluster, in four steps:
 *
 * 1. Wait until all nodes are ready, and set up the system.
 * 2. Run the main phase, in which clients invoke the workload's operations while the scheduled faults are injected and
 *    healed.
 * 3. Heal the remaining faults, most recent first. Restart any nodes that are down, wait until all nodes are ready, and
 *    then wait one more second.
 * 4. Run the final phase, which consists of the workload's final operations.
 *
 * The run depends only on `time`, the cluster, the clients, the signal and the plan's seed. Under simulated time, the
 * same plan therefore produces the same history, byte for byte.
 *
 * Rejects if a node never becomes ready, if the setup fails, or if the system has no client for the workload. Later
 * errors are returned in the summary's `failure` field, because the history up to that point can still be checked.
 * Losing a machine is one such error, and it ends the run immediately.
 */
export async function drive(given: DriveRequest): Promise<DriveSummary> {
  const bound = bindingOf(given);
  await using resources = new AsyncDisposableStack();
  const assertions = new AssertionRecorder(given.recorder, given.time);
  given.cluster.assertions?.watch(assertions.add);
  // Record the assertions even if the load never begins, because a failed assertion may be the reason that a node does
  // not become ready.
  resources.defer(async () => {
    await given.cluster.assertions?.finish();
    assertions.end();
  });
  let started: Started & WatchedCallbacks;
  try {
    await prepareCluster(given);
    await given.beforeLoad?.();
    started = resources.use(await startWorkload(given, bound, assertions));
    started = resources.use(await withCallbacks(given, started));
    given.onReady?.(await systemVersion(given));
  } catch (error) {
    if (given.signal.aborted) return emptySummary(given);
    throw error;
  }
  const request = { ...given, workload: started.workload, watchCallbacks: started.watchCallbacks };
  const existedBefore = request.cluster.nodes.some(({ restartedBy }) => restartedBy !== undefined);
  const binding = existedBefore ? withOwnKeys(started.binding, request.plan.run) : started.binding;
  for (const { name, ...details } of started.properties)
    request.recorder.annotate('property', name, { details });
  assertions.begin();
  const { lost } = request.cluster;
  if (lost === undefined) return await new RunDriver(request, binding).drive();
  const summary = await new RunDriver(
    { ...request, signal: AbortSignal.any([request.signal, lost]) },
    binding,
  ).drive();
  const isLost = lost.aborted && !request.signal.aborted;
  return isLost ? { ...summary, interrupted: false, failure: lost.reason as Error } : summary;
}

function bindingOf({ system, workload }: DriveRequest): ClientBinding {
  const binding = system.clients.find((client) => client.workload === workload.name);
  if (binding) return binding;
  throw new UsageError(`${system.name} has no client for the workload ${workload.name}`, {
    hint: `It has clients for: ${system.clients.map((client) => client.workload).join(', ')}.`,
  });
}

async function prepareCluster({
  system,
  workload,
  settings,
  time,
  traits,
  cluster,
  signal,
  log,
}: DriveRequest): Promise<void> {
  await untilAllReady({ system, settings, time, traits, log }, cluster.nodes, signal);
  try {
    const limitMs = readySeconds(system, time) * startShare(cluster.nodes.length) * 1000;
    await withTimeout(time, limitMs, signal, async (limit) => {
      await system.setup?.(cluster.nodes, { settings, time, signal: limit }, workload.name);
    });
  } catch (cause) {
    if (cause instanceof LabrysError) throw cause;
    throw new EnvironmentError(`${system.name}: setup failed: ${explain(cause)}`, {
      hint: 'All nodes were ready. Check the system’s `setup`, and the nodes’ logs in the run’s directory.',
      cause,
    });
  }
  // Services may exit and restart until their dependencies are up. Clear those restarts, so that they are not reported
  // as crashes.
  for (const node of cluster.nodes) if (node.takeRestart) await node.takeRestart();
  log({ message: 'all nodes are ready' });
}

/** Returns the summary for a run that was interrupted before its first operation. */
function emptySummary({ plan }: DriveRequest): DriveSummary {
  const { length: planned } = plan.faults;
  return {
    interrupted: true,
    operations: { invoked: 0, ok: 0, failed: 0, unknown: 0, late: 0, shed: 0 },
    faults: { planned, confirmed: 0, unconfirmed: 0, skipped: 0, missed: planned },
    crashes: [],
    loop: { p99Ms: 0, maxMs: 0, coarse: false },
    events: 0,
    seconds: 0,
  };
}
