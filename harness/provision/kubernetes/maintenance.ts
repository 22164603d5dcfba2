import type { V1Pod } from '@kubernetes/client-node';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubernetesConfig } from '../../config.ts';
import { EnvironmentError } from '../../errors.ts';
import { isInstalled, requirePackages } from '../../support/required-packages.ts';
import type { Diagnosis, Leftover, Maintenance } from '../../runtime.ts';
import { RUN } from '../docker/engine/labels.ts';
import { registeredLeftovers, type RegisteredRun } from '../run-registry.ts';
import { diagnosis } from '../try-capabilities.ts';
import {
  ignoreMissing,
  kubernetesError,
  openCluster,
  statusOf,
  type KubernetesCluster,
} from './cluster/cluster.ts';
import { runOf } from './cluster/objects.ts';
import { mayGetPods } from './cluster/pod-settings.ts';
import { existingPodNames } from './existing-pods.ts';
import { docs } from '../../support/hints.ts';

const PACKAGE = '@kubernetes/client-node';
/** How long to wait for a run's containers to exit after its namespace is deleted. */
const REMOVE_TIMEOUT_MS = 60_000;
/**
 * A shorter timeout for a run's containers to exit. It applies if all remaining containers are on machines that have
 * stopped responding. Such a machine may have lost only its agent, and a busy kubelet then needs more than 5 s to report
 * that the containers have exited.
 */
const LOST_TIMEOUT_MS = 15_000;
const POLL_MS = 100;

/** The entry that a run adds to the run registry before it creates anything in a cluster. */
interface KubernetesRegistration extends RegisteredRun {
  readonly namespace: string;
  readonly context: string;
}

/**
 * Deletes a run's namespace, and waits until its containers have exited. The pods and the namespace itself disappear
 * later, because a kubelet may keep a pod for a minute after its containers have exited.
 *
 * @param isLost Returns true if a machine has stopped responding. The API server never reports that the containers on
 * such a machine have exited.
 */
export async function removeNamespace(
  { core, context }: KubernetesCluster,
  namespace: string,
  isLost: (machine: string) => boolean = () => false,
): Promise<void> {
  try {
    await ignoreMissing(() => core.deleteNamespace({ name: namespace }));
    const began = performance.now();
    for (;;) {
      const running = (await core.listNamespacedPod({ namespace })).items.filter(isRunning);
      if (running.length === 0) return;
      const machines = [...new Set(running.map(({ spec }) => spec?.nodeName ?? ''))];
      if (performance.now() - began > (machines.every(isLost) ? LOST_TIMEOUT_MS : REMOVE_TIMEOUT_MS))
        throw new EnvironmentError(`containers are still running on ${machines.join(', ')}`);
      await sleep(POLL_MS);
    }
  } catch (cause) {
    throw kubernetesError(`the namespace ${namespace} cannot be removed from ${context}`, cause);
  }
}

/** Returns true if any of the pod's containers is running. */
export const isRunning = ({ status }: V1Pod): boolean =>
  [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].some(
    ({ state }) => state?.running !== undefined,
  );

/**
 * Implements cleanup and diagnostics for Kubernetes. Cleanup finds the namespaces of the runs in the local run
 * registry. If the configuration specifies a cluster, it also finds all of Labrys' namespaces in that cluster. No other
 * cluster is contacted.
 */
export function kubernetesMaintenance(config: KubernetesConfig | undefined): Maintenance {
  return {
    async leftovers() {
      const registered = await registeredLeftovers<KubernetesRegistration>('kubernetes', leftoverOf);
      const found = config !== undefined && isInstalled(PACKAGE) ? await leftoversIn(config) : [];
      return [...registered, ...found.filter(({ what }) => !registered.some((one) => one.what === what))];
    },
    diagnose: () => diagnosis('kubernetes cluster', () => diagnoseCluster(config)),
  };
}

const leftoverOf = ({ namespace, context }: Pick<KubernetesRegistration, 'namespace' | 'context'>) => ({
  what: `namespace ${namespace} in the cluster ${context}`,
  remove: async () => removeNamespace(await openCluster({ context }), namespace),
});

/**
 * Lists the namespaces of all runs in a cluster. They are reported as in use, because a harness on another machine may
 * still be running those tests.
 */
async function leftoversIn(config: KubernetesConfig): Promise<readonly Leftover[]> {
  const { core, context } = await openCluster(config);
  const { items } = await core.listNamespace({ labelSelector: RUN }).catch((cause: unknown) => {
    // If the user is not allowed to list namespaces, cleanup finds only the namespaces in the local run registry.
    if (statusOf(cause) === 403) return { items: [] };
    throw kubernetesError(`the namespaces of ${context} cannot be listed`, cause);
  });
  return items
    .filter(({ status }) => status?.phase !== 'Terminating')
    .map((one) => ({
      ...leftoverOf({ namespace: one.metadata?.name ?? '', context }),
      run: runOf(one),
      inUse: true,
    }));
}

/** Checks whether a cluster is usable, without changing anything in it. */
async function diagnoseCluster(config: KubernetesConfig = {}): Promise<readonly [string, ...Diagnosis[]]> {
  requirePackages([PACKAGE], 'it');
  try {
    const cluster = await openCluster(config);
    const { items } = await cluster.core.listNode();
    const versions = new Set(items.map(({ status }) => status?.nodeInfo?.kubeletVersion));
    const usable = items.filter((machine) => mayGetPods(machine, config)).length;
    const detail = `${cluster.context}: ${usable} of ${items.length} machines can run pods, with ${[...versions].join(', ')}`;
    const pods = config.selector === undefined ? undefined : (await existingPodNames(config)).join(', ');
    const selected = pods === undefined ? [] : [{ what: 'pods to test', works: true, detail: pods }];
    return [detail, ...selected, await diagnoseRights(cluster)];
  } catch (cause) {
    throw kubernetesError('it does not respond', cause);
  }
}

/** The permissions that a run needs, grouped by verb. docs/how-to/kubernetes.md has the same list. */
const rights = {
  create: ['namespaces', 'pods', 'pods/exec', 'pods/attach', 'daemonsets.apps'],
  get: ['pods/exec', 'pods/attach'],
  list: ['pods'],
  delete: ['namespaces'],
};

async function diagnoseRights({ config }: KubernetesCluster): Promise<Diagnosis> {
  const api = config.makeApiClient((await import('@kubernetes/client-node')).AuthorizationV1Api);
  const lacking: string[] = [];
  for (const [verb, names] of Object.entries(rights))
    for (const name of names) {
      const [, resource, group, subresource] = /^(\w+)(?:\.(\w+))?(?:\/(\w+))?$/.exec(name) ?? [];
      const spec = { resourceAttributes: { verb, group, resource, subresource } };
      const { status } = await api.createSelfSubjectAccessReview({ body: { spec } });
      if (!status?.allowed) lacking.push(`${verb} ${name}`);
    }
  return {
    what: 'your permissions',
    works: lacking.length === 0,
    detail: lacking.length === 0 ? 'sufficient for a run' : `you are not allowed to ${lacking.join(', ')}`,
    hint: `${docs('how-to/kubernetes.md')} lists the permissions that a run needs.`,
  };
}
