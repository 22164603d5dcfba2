import { setTimeout as sleep } from 'node:timers/promises';
import { NODE_FOLDER } from '../agent/disk/node-disk.ts';
import type { ClusterSpec, Capability, Cluster, Member, Network, Node, Recipe, Runtime } from '../runtime.ts';
import { isIPv6Host } from '../support/sockets.ts';
import { AssertionFiles } from './assertion-files.ts';
import { diskDataIn, mountDisk } from './disk.ts';
import { filteredLinks } from './filtered-links.ts';
import { copyInitialData } from './initial-data.ts';
import { SandboxNetwork, type NodeEnd } from './network.ts';
import { byPort, ExistingNode, SandboxedNode, type NodeRequest } from './node.ts';
import { nodeFolder } from './output.ts';
import { inContainer, type Sandbox } from './sandbox.ts';
import { serveNodes } from './serve-nodes.ts';

/** How long to wait after starting the nodes before checking that they are still running. */
const STARTUP_CHECK_MS = 100;

/** Describes how each capability except `exec` is implemented for nodes that run in sandboxes. */
const mechanisms: Runtime['mechanisms'] = {
  kill: 'SIGKILL to all of the node’s processes',
  stop: 'SIGTERM, then SIGKILL',
  pause: 'SIGSTOP to all of the node’s processes',
  cut: 'nftables rules in the node’s network namespace',
  shape: 'the shaper (NFQUEUE)',
  connections: 'the kernel’s socket table',
  clock: 'a patched vDSO in each of the node’s processes',
  limit: 'prlimit on each of the node’s processes',
  group: 'the node’s control group',
  disk: 'labfs (FUSE)',
  write: 'the node’s data directory',
  upgrade: 'a different command, or a second container that shares the node’s network and data',
};

/**
 * A function that finds or creates the sandboxes for a run, and returns them in the same order as the nodes. It must
 * add everything that it creates to `resources`, so that nothing is left behind if setup fails later.
 *
 * In the result, `setCuts` is the function that blocks links, and defaults to {@link filteredLinks}. For `bystanders`,
 * see {@link Network.bystanders}. `peers` lists everything that may connect to Labrys, and defaults to the sandboxes.
 */
export type FindSandboxes = (
  spec: ClusterSpec,
  resources: AsyncDisposableStack,
  signal: AbortSignal,
  assertions: AssertionFiles,
) => Promise<
  {
    readonly sandboxes: readonly Sandbox[];
    readonly bystanders?: readonly NodeEnd[];
    readonly setCuts?: Network['setCuts'];
    readonly peers?: readonly Pick<NodeEnd, 'name' | 'addresses'>[];
  } & Pick<Cluster, 'services'>
>;

/** Creates a runtime whose nodes run in sandboxes. Such runtimes differ only in how they obtain the sandboxes. */
export const sandboxRuntime = (name: Runtime['name'], find: FindSandboxes): Runtime => ({
  name,
  capabilities: new Set([...Object.keys(mechanisms), 'exec'] as Capability[]),
  mechanisms,
  provision: (spec, signal) => startCluster(spec, signal, find),
});

/**
 * Brings up a cluster by finding a sandbox for each node, setting up the network between them, and starting the nodes.
 */
async function startCluster(spec: ClusterSpec, signal: AbortSignal, find: FindSandboxes): Promise<Cluster> {
  const resources = new AsyncDisposableStack();
  try {
    const assertions = resources.use(new AssertionFiles());
    const {
      sandboxes,
      services,
      bystanders = [],
      peers = sandboxes,
      setCuts = filteredLinks([...sandboxes, ...bystanders]),
    } = await find(spec, resources, signal, assertions);
    signal.throwIfAborted();
    const network = resources.use(new SandboxNetwork(sandboxes, setCuts, bystanders));
    const started = await startNodes(spec, sandboxes, resources, signal, assertions);
    const machines = sandboxes.flatMap(({ machine, clients }) => [machine, clients.machine]);
    const lost = AbortSignal.any(machines.map(({ agent }) => agent.gone));
    return {
      network,
      lost,
      services,
      assertions,
      serve: serveNodes(peers, sandboxes[0]?.relay),
      ...started,
      [Symbol.asyncDispose]: () => resources.disposeAsync(),
    };
  } catch (cause) {
    // If the cleanup also fails, only log that error, because the original error is the one that the user needs to see.
    await resources.disposeAsync().catch((error: unknown) => {
      spec.log({ message: 'clean-up failed', reason: String(error) });
    });
    throw cause;
  }
}

async function startNodes(
  spec: ClusterSpec,
  sandboxes: readonly Sandbox[],
  resources: AsyncDisposableStack,
  signal: AbortSignal,
  assertions: AssertionFiles,
): Promise<Pick<Cluster, 'nodes' | 'keepData'>> {
  const { run, log, failingDisks } = spec;
  const requests = await eachOf(sandboxes, async (sandbox): Promise<NodeRequest> => {
    const ports = { ...spec.ports, ...sandbox.ports };
    const addresses = await eachOf(Object.entries(ports), async ([name, port]) => {
      const address = withPort(sandbox.addresses[0] ?? '', port);
      return [name, (await sandbox.relay?.forward(address)) ?? address];
    });
    const folder = nodeFolder(spec.folder, sandbox.name);
    return {
      sandbox,
      folder,
      ports,
      addresses: Object.fromEntries(addresses) as Record<string, string>,
      log,
      assertions,
    };
  });
  if (sandboxes.some(({ restarter }) => restarter)) {
    const nodes = requests.map((request) => new ExistingNode(request));
    for (const { clock } of nodes) resources.use(clock);
    if (failingDisks) {
      // Some files predate the test, because the container engine copied them from an image or a node wrote them during
      // startup. Mark them as durable, so that a simulated crash cannot lose them.
      await eachOf(nodes, async ({ disk }) => await disk?.markDurable());
      killBeforeUnmounting(nodes, resources);
    }
    return { nodes };
  }

  const members = membersAt(spec, sandboxes);
  const recipes = members.map((self) => spec.recipe(self, members));
  // Copy one node's data at a time, so that the data is created only once.
  for (const [i, { name, folders, copierTo }] of sandboxes.entries()) {
    // The copy goes straight into the directory that backs a fault-injecting disk, which is many times faster.
    const copier = copierTo?.(failingDisks ? `${folders.data}/${NODE_FOLDER}` : folders.data);
    if (copier) await copyInitialData(name, recipes[i] as Recipe, copier, spec, signal);
  }
  const nodes = await eachOf(requests, async (request, i) => {
    const { sandbox } = request;
    const [member, recipe] = [members[i] as Member, recipes[i] as Recipe];
    const disk = failingDisks ? await mountDisk(sandbox, resources) : undefined;
    const upgraded = spec.upgrade?.(member, members);
    const node = new SandboxedNode({ ...request, run, member, recipe, upgraded, disk });
    resources.use(node.clock);
    await node.prepare(members);
    return node;
  });
  if (failingDisks) killBeforeUnmounting(nodes, resources);
  resources.defer(async () => void (await Promise.all(nodes.map((node) => node.collectLogs()))));
  signal.throwIfAborted();
  await eachOf(nodes, (node) => node.start());
  if (!spec.isTrial) {
    await sleep(STARTUP_CHECK_MS);
    await eachOf(nodes, (node) => node.assertRuns());
  }
  signal.throwIfAborted();
  return { nodes, keepData: async () => (await eachOf(nodes, (node) => node.keepData())).flat() };
}

/**
 * Arranges for the nodes to be killed before their disks are unmounted. A node that outlived its disk would write
 * misleading errors to its log.
 */
function killBeforeUnmounting(nodes: readonly Node[], resources: AsyncDisposableStack): void {
  resources.defer(async () => void (await Promise.allSettled(nodes.map((node) => node.kill()))));
}

const withPort = (host: string, port: number): string => `${isIPv6Host(host) ? `[${host}]` : host}:${port}`;

/** Describes the members of a cluster, using the addresses and directories of their sandboxes. */
function membersAt(
  { nodes, ports, failingDisks }: ClusterSpec,
  sandboxes: readonly Pick<Sandbox, 'addresses' | 'folders' | 'uploadDir'>[],
): readonly Member[] {
  return nodes.map((name, index) => {
    const { addresses, folders, uploadDir } = sandboxes[index] as (typeof sandboxes)[number];
    const [host = '', ...others] = addresses;
    return {
      name,
      number: index + 1,
      host,
      host6: others.find(isIPv6Host),
      data: failingDisks ? diskDataIn(folders) : folders.data,
      uploadDir,
      address: (port) => withPort(host, byPort(ports, port)),
    };
  });
}

/**
 * Returns the nodes' recipes, filled in with placeholder addresses from a range that is reserved for documentation. A
 * runtime needs the recipes to find out which images to prepare, and at that point the real addresses are not known
 * yet.
 */
export const exampleRecipes = (spec: ClusterSpec): readonly Recipe[] =>
  exampleMembers(spec).map((self, _, members) => spec.recipe(self, members));

/** Like {@link exampleRecipes}, but returns the recipes of the versions to which the nodes are upgraded. */
export const exampleUpgrades = (spec: ClusterSpec): readonly (Recipe | undefined)[] =>
  exampleMembers(spec).map((self, _, members) => spec.upgrade?.(self, members));

function exampleMembers(spec: ClusterSpec): readonly Member[] {
  const sandboxes = spec.nodes.map((_, i) => ({ addresses: [`192.0.2.${i + 1}`], folders: inContainer }));
  return membersAt(spec, sandboxes);
}

/**
 * Calls `act` for all items concurrently, like Promise.all. Unlike Promise.all, it waits for every call to settle even
 * if one rejects, so that everything the calls created can be cleaned up.
 */
export async function eachOf<T, R>(
  all: readonly T[],
  act: (one: T, index: number) => Promise<R>,
): Promise<R[]> {
  const promises = all.map(act);
  await Promise.allSettled(promises);
  return await Promise.all(promises);
}
