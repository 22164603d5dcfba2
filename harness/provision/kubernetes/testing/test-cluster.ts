import type { KubernetesConfig } from '../../../config.ts';
import { openCluster, reasonOf, type KubernetesCluster } from '../cluster/cluster.ts';
import { isRunning } from '../maintenance.ts';

/**
 * Finds the Kubernetes cluster that KUBECONFIG points to. If there is none, the tests are skipped, and `unless` gives
 * the reason as a suffix for their titles. LABRYS_TEST_CLUSTER can specify a program that copies images to the
 * cluster's machines. That program is called as `PROGRAM load IMAGE`.
 */
export async function findTestCluster(): Promise<{
  readonly cluster: KubernetesCluster | undefined;
  readonly config: KubernetesConfig;
  readonly unless: string;
}> {
  const program = process.env['LABRYS_TEST_CLUSTER'];
  const config = program === undefined ? {} : { load: [program, 'load'] };
  if (!process.env['KUBECONFIG'])
    return { cluster: undefined, config, unless: ' (skipped: KUBECONFIG is not set)' };
  try {
    const cluster = await openCluster(config);
    await cluster.core.listNode();
    return { cluster, config, unless: '' };
  } catch (cause) {
    return {
      cluster: undefined,
      config,
      unless: ` (skipped: no Kubernetes cluster answers: ${reasonOf(cause)})`,
    };
  }
}

/** Returns the names of a run's pods that have running containers. All agent pods are listed under a single name. */
export async function runningPods({ core }: KubernetesCluster, run: string): Promise<readonly string[]> {
  const { items } = await core.listPodForAllNamespaces();
  const names = items
    .filter((pod) => pod.metadata?.namespace?.startsWith(`labrys-${run}-`) && isRunning(pod))
    .map(({ metadata }) => metadata?.name?.replace(/^(labrys-agent).*/, '$1') ?? '');
  return [...new Set(names)].toSorted();
}
