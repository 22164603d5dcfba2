import { buffer } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import type { Capability, Diagnosis, Runtime } from '../../runtime.ts';
import { eachOf, exampleRecipes, exampleUpgrades, sandboxRuntime, type FindSandboxes } from '../cluster.ts';
import { nodeFolder } from '../output.ts';
import type { Sandbox } from '../sandbox.ts';
import { adoptContainer, enterContainer } from '../processes.ts';
import { reasonsFrom, tryCapabilities } from '../try-capabilities.ts';
import { AGENT_IMAGE, agentImage, startContainerAgent } from './agent/agent.ts';
import { startContainer } from './container.ts';
import { describeEngine } from './engine/describe-engine.ts';
import { connect, type Engine } from './engine/engine.ts';
import { removeRun } from './engine/remove.ts';
import { imageId } from './image/base-image.ts';
import { ensureImage, imageOf, type ContainerImageRequest } from './image/image.ts';
import { copierTo } from './initial-data.ts';
import { createBridgeNetwork } from './network/bridge-network.ts';
import { clientsOnEngine } from './network/clients.ts';

/**
 * Returns a runtime that runs nodes in containers. It works with any engine that has Docker's API, on this machine or
 * another.
 *
 *     harness ──────────────┬─ attach ─ labrys-RUN-agent   (sees the processes and network of the engine's machine)
 *        │ clients          │
 *        ▼                  ▼
 *     labrys-RUN-n1 … n5  on the network labrys-RUN, each with its own address
 *
 * Images are used unmodified, and faults do not require any programs to be installed in them.
 */
export function dockerRuntime(findEngine: () => Promise<Engine> = connect): Runtime {
  return {
    ...sandboxRuntime('docker', async (...given) => await findSandboxes(await findEngine(), ...given)),
    whyUnavailable: reasonsFrom(async (only) => await tryEngine(await findEngine(), only), {
      describeMachine: async () => await describeForTrials(await findEngine()),
    }),
  };
}

/** Describes everything about an engine on which its capabilities depend. */
async function describeForTrials({ docker, url }: Engine): Promise<unknown> {
  const { product, version, info } = await describeEngine(docker);
  // The first trial would replace an outdated image, and its result would then be remembered for the wrong one. If the
  // build fails, that trial reports the error.
  if ((await imageId(docker, AGENT_IMAGE)) !== undefined)
    await ensureImage(docker, agentImage(), () => {}, new AbortController().signal).catch(() => {});
  const settings = [
    'Name',
    'KernelVersion',
    'SecurityOptions',
    'CgroupDriver',
    'CgroupVersion',
    'DefaultRuntime',
  ];
  return [url, product, version, ...settings.map((name) => info[name]), await imageId(docker, AGENT_IMAGE)];
}

/**
 * Tests which capabilities work on a container engine. The tests need the agent's image, so the result is empty until a
 * run has built that image.
 */
export async function tryEngine(engine: Engine, only?: Capability): Promise<readonly Diagnosis[]> {
  if ((await imageId(engine.docker, AGENT_IMAGE)) === undefined) return [];
  const runtime = dockerRuntime(async () => engine);
  return await tryCapabilities(runtime, only, AGENT_IMAGE);
}

/**
 * Returns the image for the new version of a node, or `undefined` if it is the same as the old image. If the two images
 * have the same name but are built differently, the new one is renamed.
 */
function otherImage(
  old: ContainerImageRequest,
  next: ContainerImageRequest,
): ContainerImageRequest | undefined {
  if (next.image !== old.image) return next;
  return next.build === undefined || isDeepStrictEqual(next.build, old.build)
    ? undefined
    : { ...next, image: `${next.image}-new` };
}

async function findSandboxes(
  engine: Engine,
  ...[spec, resources, signal]: Parameters<FindSandboxes>
): ReturnType<FindSandboxes> {
  const { run, nodes, log, failingDisks } = spec;
  const { docker } = engine;
  const images = exampleRecipes(spec).map(imageOf);
  const newImages = exampleUpgrades(spec).map(
    (recipe, i) => recipe && otherImage(images[i] as ContainerImageRequest, imageOf(recipe)),
  );
  const lastOutput = resources.use(new AsyncDisposableStack());
  resources.defer(() => removeRun(docker, run));
  // Prepare the images one at a time, because they often share layers.
  const distinct = new Map(
    [...images, ...newImages.filter((one) => one !== undefined)].map((request) => [request.image, request]),
  );
  for (const request of [agentImage(), ...distinct.values()]) await ensureImage(docker, request, log, signal);
  signal.throwIfAborted();
  const machine = resources.use(await startContainerAgent(engine, run, log, failingDisks));
  const hold = await buffer((await machine.start(['cat', '/hold'])).stdout);
  const network = await createBridgeNetwork(engine, machine, run);
  log({ message: 'network created', name: network.name, subnet: network.subnet, engine: engine.url });
  const { clientsOn, relay } = await clientsOnEngine(engine, machine, [network.name], resources);
  const clients = clientsOn([network.name]);
  const common = { engine, run, network, hold, resources: lastOutput };
  const sandboxes = await eachOf(nodes, async (name, i): Promise<Sandbox> => {
    const [{ image }, folder] = [images[i] as ContainerImageRequest, nodeFolder(spec.folder, name)];
    const next = newImages[i]?.image;
    const { id, pid, ...found } = await startContainer({
      ...common,
      name,
      image,
      folder,
      sharesData: next !== undefined,
    });
    const container = await enterContainer(machine.agent, name, { id, pid });
    const sandbox: Sandbox = {
      name,
      machine,
      clients,
      ...found,
      container,
      relay,
      copierTo: (data) => copierTo(data, docker, { id, name, image }),
    };
    if (next === undefined) return sandbox;
    const second = await startContainer({ ...common, name, image: next, folder, beside: id });
    return {
      ...sandbox,
      upgraded: {
        start: second.start,
        image: second.image,
        container: await adoptContainer(machine.agent, second),
      },
    };
  });
  return { sandboxes };
}
