import type { V1Pod } from '@kubernetes/client-node';
import type { KubernetesConfig } from '../../config.ts';
import { EnvironmentError, UsageError } from '../../errors.ts';
import type { ExitStatus } from '../../runtime.ts';
import type { Sandbox } from '../sandbox.ts';
import { findContainer, poll, processesOf, statusOfContainer, type RunningContainer } from '../processes.ts';
import { kubernetesError, openCluster, type KubernetesCluster } from './cluster/cluster.ts';
import { followOutput, startProcess } from './cluster/process.ts';

/**
 * How long to wait for Kubernetes to restart a container. The kubelet's delay grows with each restart, up to five
 * minutes.
 */
const RESTART_TIMEOUT_MS = 330_000;
const POLL_MS = 100;
/** How long the kubelet may take to report the exit code of a container. */
const STATUS_TIMEOUT_MS = 8000;

/** A pod that Labrys did not create, and the name of the container in which the node runs. */
export interface ExistingPod {
  readonly pod: V1Pod;
  readonly container: string;
}

/**
 * Lists the pods that match the selector, sorted by name with numbers in numeric order, so that `db-2` comes before
 * `db-10`.
 */
async function listExistingPods(
  { core, config: kubeconfig, context }: KubernetesCluster,
  { selector = '', namespace }: KubernetesConfig,
): Promise<readonly V1Pod[]> {
  const where = namespace ?? kubeconfig.getContextObject(context)?.namespace ?? 'default';
  try {
    const { items } = await core.listNamespacedPod({ namespace: where, labelSelector: selector });
    if (items.length === 0)
      throw new EnvironmentError(
        `no pod in the namespace ${where} of ${context} has the labels ${selector}`,
        {
          hint: `Compare with kubectl get pods -n ${where} --show-labels, and set kubernetes.namespace in labrys.config.ts.`,
        },
      );
    const nameOf = ({ metadata }: V1Pod): string => metadata?.name ?? '';
    return items.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true }));
  } catch (cause) {
    throw kubernetesError(`the pods with the labels ${selector} cannot be listed`, cause);
  }
}

/**
 * Assigns an existing pod to each node of a run, and returns the pods keyed by node name. Throws unless all of them are
 * running.
 */
export async function findExistingPods(
  cluster: KubernetesCluster,
  config: KubernetesConfig,
  names: readonly string[],
): Promise<ReadonlyMap<string, ExistingPod>> {
  const pods = await listExistingPods(cluster, config);
  if (pods.length < names.length)
    throw new UsageError(
      `${names.length} nodes need ${names.length} pods, but ${config.selector} finds ${pods.length}`,
      {
        hint: `Use --nodes ${pods.length}, or omit --nodes.`,
      },
    );
  return new Map(
    names.map((name, i) => {
      const pod = pods[i] as V1Pod;
      const container = config.container ?? pod.spec?.containers[0]?.name ?? '';
      if (containerId(pod, container) === undefined)
        throw new EnvironmentError(`the container ${container} of pod ${pod.metadata?.name} is not running`, {
          hint: `See kubectl describe pod ${pod.metadata?.name} -n ${pod.metadata?.namespace}`,
        });
      return [name, { pod, container }];
    }),
  );
}

/** Returns the names of all pods that the configuration selects. */
export async function existingPodNames(config: KubernetesConfig): Promise<readonly string[]> {
  return (await listExistingPods(await openCluster(config), config)).map(
    ({ metadata }) => metadata?.name ?? '',
  );
}

/**
 * Returns the ID of a pod's running container, without the prefix that identifies the container runtime. Returns
 * `undefined` if the container is not running.
 */
export const containerId = ({ status }: V1Pod, name: string): string | undefined => {
  const found = status?.containerStatuses?.find((container) => container.name === name);
  return found?.state?.running === undefined ? undefined : found.containerID?.replace(/^.*:\/\//, '');
};

/**
 * Returns the sandbox for a node that runs in an existing pod, and starts recording the node's output. Such a node is
 * restarted by Kubernetes rather than by Labrys. At the end of the run, the agent resumes the node if it is paused, and
 * corrects its clocks.
 */
export async function existingSandbox(
  entered: Omit<Sandbox, 'start'>,
  cluster: KubernetesCluster,
  { pod: { metadata }, container }: ExistingPod,
  folder: string,
  resources: AsyncDisposableStack,
): Promise<Sandbox> {
  const [pod, namespace] = [metadata?.name ?? '', metadata?.namespace ?? ''];
  const name = { namespace, pod, container };
  const { agent } = entered.machine;
  let known: RunningContainer | undefined = entered.container;
  /** The IDs of the container that the driver has last seen running, and of the one whose exit it has last seen. */
  let [current, seenDead] = [entered.container.id, ''];
  let followed: RunningContainer | undefined;
  const follow = async (): Promise<void> => {
    if (followed === known) return;
    followed = known;
    resources.use(await followOutput(cluster, name, folder));
  };
  await follow();
  // Query the Kubernetes API only if the last known container has exited.
  const find = async (): Promise<RunningContainer | undefined> => {
    if ((await processesOf(agent, known)).size > 0) return known;
    const id = containerId(await cluster.core.readNamespacedPod({ name: pod, namespace }), container);
    // The kubelet is slow to report that a container has exited, so it may still return the old ID.
    if (id === undefined || id === known?.id) return undefined;
    // The container may have exited since the API reported it.
    return (known = await findContainer(agent, id).catch(() => undefined));
  };
  const restarted = async (): Promise<void> => {
    if (!(await poll(find, RESTART_TIMEOUT_MS, POLL_MS)))
      throw new EnvironmentError(`Kubernetes has not restarted the container of pod ${pod}`, {
        hint: `See kubectl describe pod ${pod} -n ${namespace}`,
      });
    await follow();
    current = known?.id ?? current;
  };
  const statusOf = async (id: string): Promise<ExitStatus> => {
    const read = async () =>
      (await cluster.core.readNamespacedPod({ name: pod, namespace })).status?.containerStatuses
        ?.flatMap(({ state, lastState }) => [state?.terminated, lastState?.terminated])
        .find((one) => one?.containerID?.endsWith(id));
    return statusOfContainer((await poll(read, STATUS_TIMEOUT_MS, POLL_MS))?.exitCode);
  };
  const exitStatus = async (): Promise<ExitStatus | undefined> =>
    (await find()) ? undefined : await statusOf((seenDead = current));
  const takeRestart = async (): Promise<ExitStatus | undefined> => {
    const former = current;
    current = (await find())?.id ?? current;
    if (current === former) return undefined;
    await follow();
    return former === seenDead ? undefined : await statusOf(former);
  };
  return {
    ...entered,
    start: (command) => startProcess(cluster, name, command),
    restarter: { name: 'Kubernetes', find, restarted, exitStatus, takeRestart },
  };
}
