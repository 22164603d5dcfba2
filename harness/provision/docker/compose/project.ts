import type Docker from 'dockerode';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { EnvironmentError } from '../../../errors.ts';
import type { ClusterSpec, Capability, Release, Runtime } from '../../../runtime.ts';
import { eachOf, sandboxRuntime, type FindSandboxes } from '../../cluster.ts';
import { nodeFolder } from '../../output.ts';
import { inContainer, type Sandbox } from '../../sandbox.ts';
import { enterContainer } from '../../processes.ts';
import { agentImage, startContainerAgent } from '../agent/agent.ts';
import { dockerRuntime } from '../docker.ts';
import { describeEngine } from '../engine/describe-engine.ts';
import { connect, type Engine } from '../engine/engine.ts';
import { labelsOf } from '../engine/labels.ts';
import { removeRun } from '../engine/remove.ts';
import { imageId } from '../image/base-image.ts';
import { describeImage } from '../image/describe-image.ts';
import { ensureImage } from '../image/image.ts';
import { freeSubnets } from '../network/bridge-network.ts';
import { clientsOnEngine } from '../network/clients.ts';
import { folderOf, IN_AGENT, withAssertionFolders } from './assertions.ts';
import { copyFiles, FILES_IN_AGENT } from './copy-files.ts';
import { createDiskVolumes, mountDisks } from './disks.ts';
import { awaitedIn, healthWatch, whileWatching } from './health-watch.ts';
import { escaped, nodesOf, unescaped, type Model } from './model.ts';
import {
  buildsOf,
  differencesOf,
  holderOf,
  imageIn,
  privateCopy,
  PROBE_NETWORK,
  requireLimits,
  withSubnets,
} from './private-copy.ts';
import { compose, ComposeFailure } from './program.ts';
import { ServiceContainer } from './service-container.ts';
import { servicesOf } from './services.ts';
import { releasesOf, type NewVersion } from './upgrade.ts';

/**
 * The kinds of faults and other capabilities that are available for Compose projects. The other capabilities are
 * unavailable because they require Labrys itself to create the node's data directory or control group.
 */
const CAPABILITIES: readonly Capability[] = [
  'kill',
  'stop',
  'pause',
  'cut',
  'shape',
  'connections',
  'clock',
  'limit',
  'disk',
  'exec',
  'upgrade',
];
const POLL_MS = 200;
/**
 * A container is considered to have failed once it has been restarted automatically this many times. The engine waits
 * 0.1 s before the first restart and doubles the delay each time, so reaching this limit takes 25 s.
 */
const MAX_RESTARTS = 8;
/** A container that has been restarted must stay up for this long before it counts as started. */
const STEADY_MS = 2000;
/** How long to wait for all services to start and become healthy. */
const START_TIMEOUT_MS = 600_000;
/**
 * How long to wait for one-off jobs before starting the test. The wait is limited because a service that looks like a
 * job may turn out to be a server.
 */
const JOB_TIMEOUT_MS = 60_000;
const LAST_REQUESTS_MS = 1000;
/** Matches the errors of Docker and Podman when all the subnets that they would choose are in use or have a route. */
const NO_SUBNET = /non-overlapping IPv4 address pool|fully subnetted|could not find free subnet/;
/** Matches the errors of Podman when a service has a limit for which the engine has no control group. */
const NO_CONTROLLER = /open `(memory|cpu|pids)\.[\w.]+` for writing|controller `\w+` is not available/;

/** A Compose project that has been parsed, together with the role that each service has in the test. */
export interface Project {
  readonly file: string;
  readonly model: Model;
  /** The names of the services whose containers are nodes. */
  readonly nodes: readonly string[];
  /** The services that are not nodes, but whose network links can still be affected by faults. */
  readonly bystanders: readonly string[];
  /**
   * The services other than nodes in which the test's commands run. If there are any such services, network faults
   * treat them as the clients.
   */
  readonly callers: readonly string[];
  /** Returns the ports of a node, which may differ from the ports that the system declares. */
  readonly portsOf: (node: string) => Sandbox['ports'];
  /** The services that are one-off jobs, and are expected to exit on their own. */
  readonly jobs: readonly string[];
  readonly upgrade?: NewVersion;
  /** How many seconds a health check may keep failing during startup, if the user specified a limit. */
  readonly readySeconds?: number | undefined;
}

/**
 * Returns the docker runtime for a Compose file. Compose builds and starts a private copy of the project (see
 * private-copy.ts), and the agent injects faults in the same way as for other containers.
 */
export function composeRuntime(project: Project): Runtime {
  return {
    ...sandboxRuntime('docker', (...given) => findSandboxes(project, ...given)),
    capabilities: new Set(CAPABILITIES),
    subject: 'the services of a compose file',
    whyUnavailable: dockerRuntime(findEngine).whyUnavailable,
  };
}

/**
 * Connects to the container engine. The usual hint for a failed connection is replaced, because it suggests another
 * runtime, which cannot run a Compose file.
 */
export const findEngine = (): Promise<Engine> =>
  connect().catch((cause: Error) => {
    throw new EnvironmentError(cause.message, {
      hint: 'A compose file needs a Docker engine. Start Docker or set DOCKER_HOST, so that `docker info` works for your user.',
    });
  });

/** Runs Compose with the given arguments on a project model, and resolves with its output. */
type Run = (model: Model, words: readonly string[], signal?: AbortSignal) => Promise<string>;

async function findSandboxes(
  { file, model, nodes, bystanders, callers, portsOf, jobs, upgrade, readySeconds }: Project,
  ...[spec, resources, signal, assertions]: Parameters<FindSandboxes>
): ReturnType<FindSandboxes> {
  const { run, log, failingDisks } = spec;
  const engine = await findEngine();
  const { docker } = engine;
  const facts = await describeEngine(docker);
  requireLimits(model, facts);
  // The project directory contains `.env`, from which secrets and configs may take their values.
  const folder = ['--project-directory', dirname(resolve(file))];
  const runCompose: Run = (input, words, limit = signal) =>
    compose(['-p', input.name, ...folder, '-f', '-', ...words], {
      input: JSON.stringify(input),
      engine: engine.url,
      // Podman has a builder of its own. With Buildx, Compose would instead download BuildKit and run it in a container.
      variables: facts.product === 'Podman' ? { DOCKER_BUILDKIT: '0', COMPOSE_BAKE: 'false' } : {},
      signal: limit,
    });
  const services = new Map<string, ServiceContainer>();
  resources.defer(async () => void (await eachOf([...services.values()], (one) => one.outputRecorded())));
  let isCreating = false;
  resources.defer(async () => {
    // Even after Compose is killed, the engine finishes the requests that it has already received. Wait for those
    // requests, and then remove the run's containers, networks and volumes a second time.
    if (isCreating)
      await removeRun(docker, run).then(
        () => sleep(LAST_REQUESTS_MS),
        () => sleep(LAST_REQUESTS_MS),
      );
    await removeRun(docker, run);
  });
  await ensureImage(docker, agentImage(), log, signal);
  // Even a build in which nothing has changed takes a while, so the agent and the disks start in the meantime.
  const unneeded = new AbortController();
  const images = (async () => {
    const build: Run = (input, words) => runCompose(input, words, AbortSignal.any([signal, unneeded.signal]));
    const upgraded = upgrade ? [upgrade.model, { name: model.name, services: upgrade.services }] : [];
    for (const one of new Set([model, ...upgraded])) await provideImages(engine, one, build, spec);
  })();
  const imagesSettled = Promise.allSettled([images]);
  resources.defer(async () => {
    unneeded.abort();
    await imagesSettled;
  });

  // Keep the project name short, because container names are also used as DNS names.
  const [project, labels] = [`labrys-${randomBytes(4).toString('hex')}`, labelsOf(run)];
  const [ofAssertions, ofFiles] = [`${project}-assertions`, `${project}-files`];
  for (const Name of [ofAssertions, ofFiles]) await docker.createVolume({ Name, Labels: labels });
  const pathOf = async (volume: string): Promise<string> =>
    (await docker.getVolume(volume).inspect()).Mountpoint;
  const machine = resources.use(
    await startContainerAgent(engine, run, log, failingDisks, `${project}-labrys-agent`, [
      { Type: 'volume', Source: ofAssertions, Target: IN_AGENT },
      { Type: 'volume', Source: ofFiles, Target: FILES_IN_AGENT },
      ...(failingDisks ? await createDiskVolumes(docker, project, labels) : []),
    ]),
  );
  const copies = await copyFiles(machine, model, await pathOf(ofFiles), signal);
  for (const progress of differencesOf(model, copies)) log({ progress });
  const copy = privateCopy(model, {
    project,
    nodes: [...nodes, ...bystanders, ...callers],
    labels,
    copies,
    product: facts.product,
  });
  const containersFor = (names: readonly string[]): readonly string[] =>
    names.flatMap((name) => nodesOf(model, name));
  const linked = [...spec.nodes, ...containersFor([...bystanders, ...callers])];
  const disks = failingDisks
    ? await mountDisks(
        { docker, copy, copies, images, labels, machine, nodes: spec.nodes, log, signal },
        resources,
      )
    : undefined;
  await images;
  const releases = upgrade && (await releasesOf(docker, model, copy, upgrade, labels));
  for (const name of releases?.nodes ?? [])
    if (releases?.old.services[name]?.volumes?.length === 0)
      log({ progress: `${name} has no volume, so an upgrade discards the files it has written` });
  const holders = new Set(linked.map(holderOf));
  const writers = Object.keys(copy.services).filter((name) => !holders.has(name));
  for (const name of writers)
    await assertions.add(name, machine.agent, 'self', `${IN_AGENT}/${folderOf(name)}`);
  const assertionsPath = await pathOf(ofAssertions);
  let { networks } = copy;
  const complete = (version: Model): Model => ({
    ...withAssertionFolders(disks?.withVolumes(version) ?? version, writers, assertionsPath),
    networks,
  });
  const up = async (version: Model, words: readonly string[], limit = signal): Promise<string> => {
    const attempt = () => runCompose(complete(version), ['up', '--detach', ...words], limit);
    return await attempt().catch(async (error: unknown) => {
      if (!NO_SUBNET.test(onlyComposeFailure(error).message)) throw error;
      log({ progress: 'the engine has no free subnet, perhaps because of a VPN, so Labrys chooses one' });
      await runCompose(complete(version), ['down'], limit);
      networks = withSubnets(copy, await freeSubnets(docker, project));
      return await attempt();
    });
  };
  const others = Object.keys(model.services).filter((name) => !nodes.includes(name));
  log({
    message: 'compose up',
    project,
    progress: `starting the nodes ${spec.nodes.join(', ')}${others.length > 0 ? ` and the other services ${others.join(', ')}` : ''}`,
  });
  const findServices = async (): ReturnType<typeof containersOf> => {
    const found = await containersOf(docker, project, isCreating);
    for (const [name, { Id }] of found)
      if (!holders.has(name) && !services.has(name))
        services.set(
          name,
          new ServiceContainer(docker, machine.agent, Id, name, nodeFolder(spec.folder, name)),
        );
    return found;
  };
  const checkHealth = healthWatch(services, [...spec.nodes, ...awaitedIn(copy)], spec, readySeconds);
  isCreating = true;
  // Watch the services while Compose starts them, so that the user learns about failing health checks. Compose itself
  // waits silently for a dependency, for as long as the dependency's health check settings allow.
  const failure = await whileWatching(
    (limit) => up(releases?.old ?? copy, [], limit),
    () => findServices().then(checkHealth),
    signal,
  ).then(() => undefined, onlyComposeFailure);
  isCreating = false;

  const containers = await findServices();
  await eachOf([...services.values()], (service) => service.inspect());
  if (failure) throw await startFailure(file, failure, services);
  await whileWatching((limit) => untilStarted(services, spec, limit, readySeconds), checkHealth, signal);
  await awaitOthers(services, jobs, spec, signal);

  /** Let Compose start the new container, because starting it through the engine would skip its configs and hooks. */
  const recreate = async (name: string, version: Model): Promise<string> => {
    const all = { ...version.services, [name]: { ...version.services[name], restart: 'no' } };
    isCreating = true;
    await up({ ...version, services: all }, ['--no-deps', '--force-recreate', name]);
    isCreating = false;
    return ((await containersOf(docker, project)).get(name) as Docker.ContainerInfo).Id;
  };
  const endpointsOf = (name: string): readonly (readonly [string, Docker.NetworkInfo])[] =>
    Object.entries((containers.get(holderOf(name)) ?? containers.get(name))?.NetworkSettings.Networks ?? {})
      .filter(([, { IPAddress, GlobalIPv6Address }]) => IPAddress || GlobalIPv6Address)
      .toSorted(([a], [b]) => Number(a.endsWith(PROBE_NETWORK)) - Number(b.endsWith(PROBE_NETWORK)));
  const networksOf = (name: string): readonly string[] => endpointsOf(name).map(([network]) => network);
  const members = [...services.keys()].flatMap((name) =>
    endpointsOf(name).map(([network, { IPAddress }]) => ({ name, network, addresses: [IPAddress] })),
  );
  const byNetwork = Map.groupBy(members, ({ network }) => network);
  // Services connect to Labrys on the network that most of them share, so its members come first.
  const peers = [...byNetwork.values()].toSorted((a, b) => b.length - a.length).flat();
  const { clientsOn, relay } = await clientsOnEngine(engine, machine, [...byNetwork.keys()], resources);
  const sandboxes = await eachOf(linked, async (name): Promise<Sandbox> => {
    const service = services.get(name) as ServiceContainer;
    const holder = await docker
      .getContainer((containers.get(holderOf(name)) as Docker.ContainerInfo).Id)
      .inspect();
    const endpoints = endpointsOf(name).map(([, endpoint]) => endpoint);
    const addresses = [
      ...endpoints.map((one) => one.IPAddress),
      ...endpoints.map((one) => one.GlobalIPv6Address),
    ];
    return {
      name,
      machine,
      clients: clientsOn(networksOf(name)),
      relay,
      addresses: addresses.filter(Boolean),
      container: await enterContainer(machine.agent, name, { id: holder.Id, pid: holder.State.Pid }),
      ports: portsOf(name),
      folders: inContainer,
      start: service.start,
      image: describeImage(await service.inspect()),
      restarter: service,
      disk: disks?.byNode.get(name),
      ...(releases?.nodes.includes(name) && {
        install: (release: Release) => service.replace(() => recreate(name, releases[release])),
      }),
    };
  });
  const { ofCallers = [], others: ends = [] } = Object.groupBy(sandboxes, ({ name }) =>
    containersFor(callers).includes(name) ? 'ofCallers' : 'others',
  );
  // The services that run the test's commands act as the clients. Network faults apply to all of their addresses, but
  // link probes use only the first of these services.
  const [probed] = ofCallers;
  const inContainers = probed && {
    name: probed.name,
    machine,
    addresses: ofCallers.flatMap(({ addresses }) => addresses),
  };
  const withClients = ends.map((sandbox) => ({ ...sandbox, clients: inContainers ?? sandbox.clients }));
  return {
    sandboxes: withClients.slice(0, spec.nodes.length),
    bystanders: withClients.slice(spec.nodes.length),
    peers,
    services: await servicesOf({ model, containers, services, namedPorts: spec.ports, relay }),
  };
}

function onlyComposeFailure(error: unknown): ComposeFailure {
  if (error instanceof ComposeFailure) return error;
  throw error;
}

/** Pulls the project's missing images, and builds the images that have a `build` section. */
async function provideImages(
  { docker }: Engine,
  model: Model,
  run: Run,
  { log, folder }: ClusterSpec,
): Promise<void> {
  const builds = buildsOf(model);
  const known = new Set(Object.values(builds).map(({ image }) => image));
  for (const [name, service] of Object.entries(model.services)) {
    const image = imageIn(model, service);
    if (known.has(image) || (await imageId(docker, image)) !== undefined) continue;
    log({ message: 'pulling image', image, progress: `pulling the image ${image}` });
    const services = { [name]: { image, platform: service['platform'] } };
    await run({ name: 'labrys', services }, ['pull', '--quiet']).catch((error: unknown) => {
      const reason = onlyComposeFailure(error).message.split('\n').at(-1)?.trim();
      throw new EnvironmentError(
        `the image ${image} of the service ${name} is not present and cannot be pulled: ${reason}`,
        {
          hint: `Check its name, and that \`docker pull ${image}\` works. Or give the service a \`build\`.`,
        },
      );
    });
  }
  if (known.size === 0) return;
  const names = Object.keys(builds).join(', ');
  log({ message: 'compose build', progress: `building ${names}` });
  // Compose writes the project name into each image that it builds, so use the same name in all runs.
  await run({ ...model, name: 'labrys', services: withDockerfiles(builds, folder) }, ['build']).catch(
    (error: unknown) => {
      const { message } = onlyComposeFailure(error);
      throw new EnvironmentError(`Compose cannot build ${names}:\n  ${message}`, {
        hint: /requires (BuildKit|buildx)/i.test(message)
          ? 'Compose uses BuildKit through Buildx. Install a current version (the package docker-buildx or docker-buildx-plugin).'
          : 'Run `docker compose build` to see the full output.',
      });
    },
  );
}

/**
 * Writes each `dockerfile_inline` to a file, and makes the service refer to that file. Without Buildx, Compose ignores
 * an inline Dockerfile and builds the Dockerfile in the context instead.
 */
function withDockerfiles(services: Model['services'], folder: string): Model['services'] {
  const all = Object.entries(services).map(([name, service]) => {
    const { dockerfile_inline: text, ...build } = service.build ?? {};
    if (typeof text !== 'string') return [name, service] as const;
    const path = resolve(nodeFolder(folder, name), 'Dockerfile');
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, unescaped(text));
    return [name, { ...service, build: { ...build, dockerfile: escaped(path) } }] as const;
  });
  return Object.fromEntries(all);
}

/**
 * Returns a project's containers, keyed by service name. For every replica after the first, the replica's number is
 * appended to the name.
 *
 * @param isCreating Whether Compose may still be creating containers. Those that have not started yet are then omitted,
 * because Docker lists a container before it can find that container by its ID.
 */
export async function containersOf(
  docker: Docker,
  project: string,
  isCreating = false,
): Promise<ReadonlyMap<string, Docker.ContainerInfo>> {
  const filters = { label: [`com.docker.compose.project=${project}`] };
  const all = await docker.listContainers({ all: true, filters });
  return new Map(
    all
      .filter(({ State }) => !isCreating || State !== 'created')
      .map((container) => {
        const [service, number] = ['service', 'container-number'].map(
          (key) => container.Labels[`com.docker.compose.${key}`],
        );
        return [number === '1' ? `${service}` : `${service}-${number}`, container];
      }),
  );
}

/**
 * Describes what is wrong with a container that has exited with an error or is unhealthy. Returns `undefined` if
 * nothing is wrong.
 */
function problemOf({ State, RestartCount }: Docker.ContainerInspectInfo): string | undefined {
  if (State.Status === 'exited' && State.ExitCode !== 0)
    return `it terminated with exit code ${State.ExitCode}`;
  if (RestartCount >= MAX_RESTARTS) return `it has exited ${RestartCount} times`;
  if (State.Status !== 'running' || State.Health?.Status !== 'unhealthy') return undefined;
  return `its health check fails: ${State.Health.Log.at(-1)?.Output.trim() || 'no output'}`;
}

async function startFailure(
  file: string,
  { message }: ComposeFailure,
  services: ReadonlyMap<string, ServiceContainer>,
): Promise<Error> {
  for (const service of services.values()) {
    const problem = problemOf(await service.inspect());
    if (problem !== undefined) return await service.failure(problem);
  }
  return new EnvironmentError(`Compose cannot start ${file}: ${message}`, {
    hint: /overlaps/.test(message)
      ? 'The file specifies a fixed subnet or fixed addresses, which only one network can use at a time. Remove the other network, or remove `ipam` and `ipv4_address`.'
      : /user specified IP|configured subnet/i.test(message)
        ? 'Give the network a subnet under `ipam` that contains the fixed addresses, or remove `ipv4_address` and `ipv6_address`.'
        : NO_CONTROLLER.test(message)
          ? 'The engine cannot enforce a resource limit of the file, such as `mem_limit` or `cpus`. Give the engine that control group, or remove the limit for the test.'
          : 'Check whether `docker compose up` can start it.',
  });
}

/** Waits until every node is running, and is also healthy if it has a health check. */
async function untilStarted(
  services: ReadonlyMap<string, ServiceContainer>,
  { nodes }: ClusterSpec,
  signal: AbortSignal,
  readySeconds = 0,
): Promise<void> {
  const began = performance.now();
  const limitMs = Math.max(START_TIMEOUT_MS, readySeconds * 1000);
  /**
   * The time at which we first noticed that a node's container had started. There is one entry per start, keyed by the
   * node's name and the start time that the engine reports.
   */
  const seen = new Map<string, number>();
  const hasStarted = async (name: string): Promise<boolean> => {
    const service = services.get(name) as ServiceContainer;
    const info = await service.inspect();
    const { Status, Health, StartedAt } = info.State;
    const now = performance.now();
    const isLate = now - began > limitMs;
    const problem = problemOf(info) ?? (isLate ? `it did not start within ${limitMs / 1000} s` : undefined);
    if (problem !== undefined) throw await service.failure(problem);
    if (Status === 'exited')
      throw await service.failure(
        'it terminated with exit code 0. If it is a one-off job, name the nodes with --option nodes=a,b',
      );
    const since = seen.get(name + StartedAt) ?? now;
    seen.set(name + StartedAt, since);
    const isSteady = info.RestartCount === 0 || now - since > STEADY_MS;
    return Status === 'running' && isSteady && (Health?.Status ?? 'healthy') === 'healthy';
  };
  while (!(await eachOf(nodes, hasStarted)).every(Boolean)) await sleep(POLL_MS, undefined, { signal });
}

/**
 * Waits for the one-off jobs, which may be creating tables or initializing the cluster, and warns the user about
 * services that have failed.
 */
async function awaitOthers(
  services: ReadonlyMap<string, ServiceContainer>,
  jobs: readonly string[],
  { log }: ClusterSpec,
  signal: AbortSignal,
): Promise<void> {
  const end = performance.now() + JOB_TIMEOUT_MS;
  for (const [name, service] of services) {
    const isAwaited = async () =>
      jobs.includes(name) && performance.now() < end && (await service.inspect()).State.Running;
    if (await isAwaited()) log({ progress: `waiting for the job ${name}` });
    while (await isAwaited()) await sleep(POLL_MS, undefined, { signal });
    const problem = problemOf(await service.inspect());
    if (problem !== undefined) log({ progress: `${name}, which is not a node, failed: ${problem}` });
  }
}
