import { describe } from 'vitest';
import { runtimeConformance } from '../testing/conformance.ts';
import type { KubernetesCluster } from './cluster/cluster.ts';
import { RUN } from '../docker/engine/labels.ts';
import { kubernetesRuntime } from './kubernetes.ts';
import { isRunning } from './maintenance.ts';
import { findTestCluster } from './testing/test-cluster.ts';

const { cluster, config, unless } = await findTestCluster();

describe.skipIf(cluster === undefined)(`kubernetes${unless}`, () => {
  runtimeConformance('kubernetes', () => kubernetesRuntime(config), {
    recipe: { image: 'debian:bookworm-slim' },
    inventory,
  });
});

/**
 * Lists the Kubernetes resources that runs in this process have created. It includes the pods that have running
 * containers, and the namespaces that are not already being deleted.
 */
async function inventory(): Promise<string[]> {
  const { core } = cluster as KubernetesCluster; // Without a cluster, all tests are skipped.
  const own = new RegExp(`^labrys-conformance-${process.pid}-`);
  const [namespaces, pods] = await Promise.all([
    core.listNamespace({ labelSelector: RUN }),
    core.listPodForAllNamespaces(),
  ]);
  return [
    ...namespaces.items
      .filter(({ metadata, status }) => own.test(metadata?.name ?? '') && status?.phase !== 'Terminating')
      .map(({ metadata }) => `namespace ${metadata?.name}`),
    ...pods.items
      .filter((pod) => own.test(pod.metadata?.namespace ?? '') && isRunning(pod))
      .map(({ metadata }) => `pod ${metadata?.namespace}/${metadata?.name}`),
  ].toSorted();
}
