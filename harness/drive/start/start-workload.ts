import type { ClientBinding } from '../../client.ts';
import { servicesOfNodes } from '../../support/node-services.ts';
import type { Property } from '../../workload.ts';
import type { AssertionRecorder } from '../watch/assertions.ts';
import type { DriveRequest } from '../request.ts';

/** The workload and the client binding of one run, after they have been started. */
export interface Started extends Pick<DriveRequest, 'workload'>, AsyncDisposable {
  readonly binding: ClientBinding;
  readonly properties: readonly Property[];
}

/** Starts the workload for one run by calling {@link ClientBinding.start}, if the binding defines it. */
export async function startWorkload(
  request: DriveRequest,
  binding: ClientBinding,
  assertions: AssertionRecorder,
): Promise<Started> {
  const { system, cluster, workload, plan, time, signal, recorder, log, clientLog = () => {} } = request;
  if (binding.start === undefined)
    return { workload, binding, properties: [], [Symbol.asyncDispose]: async () => {} };
  const started = await binding.start({
    services: cluster.services ?? servicesOfNodes(cluster.nodes, system.ports),
    time,
    seed: plan.seed,
    signal,
    programs: {
      options: plan.workload.options,
      loadMs: (plan.phases[0]?.seconds ?? 0) * 1000,
      assertions,
      hadFaults: () => plan.faults.some(({ atMs }) => atMs * 1e6 <= time.now()),
      expectedErrors: system.expectedErrors ?? [],
      announce: (progress) => log({ progress }),
      clientLog,
      recordFailure: (what, lastLines) =>
        void recorder.annotate('client failure', what, { details: { lastLines } }),
    },
  });
  const { open, main = workload.main, final = workload.final, properties } = started;
  return {
    workload: { ...workload, main, final, reads: properties.map(({ name }) => name) },
    binding: { ...binding, open },
    properties,
    [Symbol.asyncDispose]: async () => started[Symbol.asyncDispose]?.(),
  };
}
