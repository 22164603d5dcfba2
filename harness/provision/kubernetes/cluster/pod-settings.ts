import type { V1Container, V1Node, V1Pod, V1Taint } from '@kubernetes/client-node';
import type { KubernetesConfig, KubernetesToleration } from '../../../config.ts';
import { kubernetesError, type KubernetesCluster } from './cluster.ts';

/** A pod with the user's settings. An agent follows the other pods, so the choice of machines does not apply to it. */
export function withSettings(
  { metadata, spec }: V1Pod,
  config: KubernetesConfig,
  role: 'node' | 'clients' | 'agent',
): V1Pod {
  const { labels, pullSecrets, nodeSelector, tolerations } = config;
  const resources = (role === 'node' ? undefined : config.helperResources) ?? config.resources;
  const limited = (containers: readonly V1Container[] = []): V1Container[] =>
    containers.map((container) => ({ ...container, ...(resources && { resources }) }));
  return {
    metadata: { ...metadata, labels: { ...labels, ...metadata?.labels } },
    spec: {
      ...spec,
      initContainers: limited(spec?.initContainers),
      containers: limited(spec?.containers),
      imagePullSecrets: (pullSecrets ?? []).map((name) => ({ name })),
      ...(role !== 'agent' && { nodeSelector: { ...nodeSelector }, tolerations: [...(tolerations ?? [])] }),
    },
  };
}

/** A pod can use only the secrets of its own namespace, which is new in each run. */
export async function copyPullSecrets(
  { core, config, context }: KubernetesCluster,
  {
    pullSecrets = [],
    namespace = config.getContextObject(context)?.namespace ?? 'default',
  }: KubernetesConfig,
  to: string,
): Promise<void> {
  for (const name of pullSecrets) {
    try {
      const secret = await core.readNamespacedSecret({ namespace, name });
      await core.createNamespacedSecret({ namespace: to, body: { ...secret, metadata: { name } } });
    } catch (cause) {
      throw kubernetesError(
        `the pull secret ${name} cannot be copied from the namespace ${namespace}`,
        cause,
      );
    }
  }
}

/** Whether a pod or a machine has the condition Ready. */
export const isReady = ({ status }: V1Pod | V1Node): boolean =>
  status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') ?? false;

/** Whether a pod of a run may be placed on this machine. The agents of existing pods go to any machine. */
export function mayGetPods(
  machine: V1Node,
  { selector, nodeSelector = {}, tolerations = [] }: KubernetesConfig,
): boolean {
  const { metadata, spec } = machine;
  const isSelected = Object.entries(nodeSelector).every(
    ([name, value]) => metadata?.labels?.[name] === value,
  );
  // A cordoned machine has a taint, too.
  const isTolerated = (spec?.taints ?? []).every(
    (taint) => taint.effect === 'PreferNoSchedule' || tolerations.some((one) => tolerates(one, taint)),
  );
  return isReady(machine) && (selector !== undefined || (isSelected && isTolerated));
}

/** An empty key or effect stands for all. */
const tolerates = ({ key, operator, value = '', effect }: KubernetesToleration, taint: V1Taint): boolean =>
  (!key || key === taint.key) &&
  (!effect || effect === taint.effect) &&
  (operator === 'Exists' || value === (taint.value ?? ''));
