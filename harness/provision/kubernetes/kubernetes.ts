import type { V1Pod } from '@kubernetes/client-node';
import { randomBytes } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KubernetesConfig } from '../../config.ts';
import { EnvironmentError } from '../../errors.ts';
import { CLIENTS, type Blueprint, type Runtime } from '../../runtime.ts';
import { ClientRelay } from '../client-relay.ts';
import { eachOf, exampleRecipes, placedRuntime, type FindPlaces } from '../cluster.ts';
import { machineOf, type Machine, type Start } from '../machine.ts';
import { nodeFolder } from '../output.ts';
import { inContainer, type Place } from '../place.ts';
import { adoptContainer, findContainer } from '../processes.ts';
import { registerRun } from '../run-registry.ts';
import { kubernetesError, openCluster, reasonOf, type KubernetesCluster } from './cluster/cluster.ts';
import {
  AGENT,
  agentPod,
  agentSet,
  CLIENTS_POD,
  clientsPod,
  namespaceName,
  namespaceObject,
  nodePod,
} from './cluster/objects.ts';
import { copyPullSecrets, withSettings } from './cluster/pod-settings.ts';
import { followOutput, startProcess } from './cluster/process.ts';
import { containerId, existingPlace, type ExistingPod, findExistingPods } from './existing-pods.ts';
import { prepareImages } from './images.ts';
import { removeNamespace, type KubernetesRegistration } from './maintenance.ts';
import { waitForPods } from './wait-for-pods.ts';

/** Of pods that Labrys did not create. The others could leave traces in them. */
const existingCapabilities: Runtime['capabilities'] = new Set([
  'kill',
  'pause',
  'cut',
  'shape',
  'clock',
  'exec',
]);
/** After this time without a request, an agent undoes all faults and exits. */
const LEASE_S = 20;

/**
 * Runs nodes in pods of a Kubernetes cluster, spread over its machines.
 *
 *     harness ── API server ─┬─ exec ── pod labrys-clients: relay ── the nodes’ ports
 *                            ├─ exec ── pod labrys-agent-…, on each machine that has a node: agent.pl
 *                            └─ attach, exec ── pods n1, n2, n3, each with an address of its own
 *
 * All of it is in a namespace of the run's own. When the harness has ended, or has been silent for 20 s, the agents end all
 * nodes.
 */
export function kubernetesRuntime(config: KubernetesConfig = {}): Runtime {
  return {
    ...placedRuntime('kubernetes', (...given) => findPlaces(config, ...given)),
    ...(config.selector !== undefined && { capabilities: existingCapabilities }),
  };
}

async function findPlaces(
  config: KubernetesConfig,
  ...[blueprint, resources, signal]: Parameters<FindPlaces>
): ReturnType<FindPlaces> {
  const { run, nodes, log } = blueprint;
  const cluster = await openCluster(config);
  const existing = config.selector === undefined ? undefined : await findExistingPods(cluster, config, nodes);
  const recipes = existing ? [] : exampleRecipes(blueprint);
  const images = await prepareImages(cluster, config, recipes, blueprint, signal);
  const namespace = namespaceName(run, randomBytes(3).toString('hex'));
  const registration = await registerRun<Pick<KubernetesRegistration, 'namespace' | 'context'>>(
    { run, folders: [], namespace, context: cluster.context },
    'kubernetes',
  );
  const machines = new Map<string, Machine>();
  resources.defer(async () => {
    await removeNamespace(cluster, namespace, (machine) => machines.get(machine)?.wasLost === true);
    // If a machine does not answer, the run stays registered, so that `labrys clean` finds it.
    await registration[Symbol.asyncDispose]();
  });
  const pods = await createPods(cluster, config, namespace, blueprint, images, existing, signal);
  await eachOf(
    [...pods.values()].filter(({ metadata }) => metadata?.generateName === `${AGENT}-`),
    async (pod) => {
      const name = pod.spec?.nodeName ?? '';
      machines.set(name, resources.use(await startAgent(cluster, namespace, pod, log)));
    },
  );
  const clients = await enterPod(CLIENTS, pods.get(CLIENTS_POD) as V1Pod, machines);
  const inClientsPod = { namespace, pod: CLIENTS_POD, container: 'relay' };
  const relay = resources.use(
    new ClientRelay(await startProcess(cluster, inClientsPod, ['perl', '/programs/relay.pl'])),
  );
  const places = await eachOf(nodes, async (name): Promise<Place> => {
    const found = existing?.get(name);
    const pod = found?.pod ?? (pods.get(name) as V1Pod);
    const entered = { ...(await enterPod(name, pod, machines, found?.container)), clients, relay };
    const folder = nodeFolder(blueprint.folder, name);
    if (found) {
      log({ node: name, message: 'existing pod', pod: pod.metadata?.name });
      return await existingPlace(entered, cluster, found, folder, resources);
    }
    const container = { namespace, pod: name, container: 'node' };
    resources.use(await followOutput(cluster, container, folder));
    const start: Start = (command) =>
      startProcess(cluster, container, [`${inContainer.hold}/hold`, ...command]);
    return { ...entered, start };
  });
  return { places };
}

/** Start the agent in its pod. It exits when it is disposed, when this process ends, and when its lease expires. */
async function startAgent(
  cluster: KubernetesCluster,
  namespace: string,
  { metadata, spec }: V1Pod,
  log: Blueprint['log'],
): Promise<Machine> {
  const container = { namespace, pod: metadata?.name ?? '', container: 'agent' };
  const start: Start = (command) => startProcess(cluster, container, command);
  const agent = await start(['perl', '/agent.pl', String(LEASE_S)]);
  return machineOf({ name: `the agent on the machine ${spec?.nodeName}`, agent, start, log });
}

/**
 * Create the run's namespace with its pods, and wait until they run. Returns them by name. If the nodes exist already, only
 * clients and agents get pods.
 */
async function createPods(
  cluster: KubernetesCluster,
  config: KubernetesConfig,
  namespace: string,
  { run, nodes, failingDisks = false, log }: Blueprint,
  images: Awaited<ReturnType<typeof prepareImages>>,
  existing: ReadonlyMap<string, ExistingPod> | undefined,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, V1Pod>> {
  const { core, apps, context } = cluster;
  try {
    await core.createNamespace({ body: namespaceObject(namespace, run, config.labels) });
    log({ message: 'namespace created', name: namespace, context });
    await copyPullSecrets(cluster, config, namespace);
    const wanted = [
      ...(existing
        ? []
        : nodes.map((name, i) =>
            withSettings(nodePod(run, name, images.nodes[i] as string, images.agent), config, 'node'),
          )),
      withSettings(clientsPod(images.agent), config, 'clients'),
    ];
    await eachOf(wanted, (body) => createPod(cluster, namespace, body));
    const placed = await waitForPods(cluster, namespace, wanted.length, 'placed', log, signal);
    const all = [...placed, ...[...(existing?.values() ?? [])].map(({ pod }) => pod)];
    const machines = [...new Set(all.map(({ spec }) => spec?.nodeName ?? ''))];
    const agent = withSettings(agentPod(images.agent, machines, failingDisks), config, 'agent');
    // If the cluster refuses such a pod, a DaemonSet would not say so, and try again forever.
    await core.createNamespacedPod({
      namespace,
      dryRun: 'All',
      body: { ...agent, metadata: { ...agent.metadata, name: AGENT } },
    });
    await apps.createNamespacedDaemonSet({ namespace, body: agentSet(agent) });
    const pods = await waitForPods(
      cluster,
      namespace,
      wanted.length + machines.length,
      'running',
      log,
      signal,
    );
    for (const { metadata, spec, status } of pods)
      log({ message: 'pod runs', pod: metadata?.name, machine: spec?.nodeName, host: status?.podIP });
    return new Map(pods.map((pod) => [pod.metadata?.name ?? '', pod]));
  } catch (cause) {
    signal.throwIfAborted();
    throw kubernetesError(`the pods of the run cannot be created in ${context}`, cause);
  }
}

/** For a moment after a namespace was created, it has no service account, and pods are refused. */
async function createPod({ core }: KubernetesCluster, namespace: string, body: V1Pod): Promise<void> {
  for (let tries = 100; ; tries--) {
    try {
      await core.createNamespacedPod({ namespace, body });
      return;
    } catch (cause) {
      if (tries === 0 || !/service ?account/i.test(reasonOf(cause))) throw cause;
      await sleep(50);
    }
  }
}

/**
 * Find a pod's container on its machine, and enter its network namespace.
 *
 * @param existing the container's name in a pod that Labrys has not created
 */
async function enterPod(
  name: string,
  pod: V1Pod,
  machines: ReadonlyMap<string, Machine>,
  existing?: string,
): Promise<Omit<Place, 'clients' | 'start'>> {
  const { metadata, spec, status } = pod;
  const machine = machines.get(spec?.nodeName ?? '');
  if (machine === undefined) throw new EnvironmentError(`there is no agent on ${spec?.nodeName}`);
  const id = containerId(pod, existing ?? spec?.containers[0]?.name ?? '') ?? '';
  try {
    // The container of an existing pod outlives the run.
    const container = await (existing ? findContainer : adoptContainer)(machine.agent, id);
    await machine.agent.request('enter', name, `/proc/${container.pid}/ns/net`);
    const addresses = (status?.podIPs ?? []).map(({ ip }) => ip ?? '');
    return {
      name,
      machine,
      container,
      folders: inContainer,
      addresses: addresses.toSorted((a, b) => Number(isIPv6(a)) - Number(isIPv6(b))),
    };
  } catch (cause) {
    throw kubernetesError(
      `the container of pod ${metadata?.name} is not accessible on ${spec?.nodeName}`,
      cause,
    );
  }
}
