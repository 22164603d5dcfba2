/**
 * Rewrites a Compose project so that the test's copy shares no names, ports, networks, volumes, writable files or built
 * images with the user's own project.
 */
import { EnvironmentError, UsageError } from '../../../errors.ts';
import { sha256 } from '../../../support/sha256.ts';
import { AGENT_IMAGE } from '../agent/agent.ts';
import type { EngineFacts } from '../engine/describe-engine.ts';
import { NODE } from '../engine/labels.ts';
import { awaitedIn } from './health-watch.ts';
import { hasOwnAddress, nodesOf, unescaped, type Model, type ComposeService } from './model.ts';
import { privateFiles, privateMount, socketsOf, type Copies } from './mounts.ts';

/** Matches the paths of storage devices. */
const DISK = /^\/dev\/(sd|hd|x?vd|nvme|mmcblk|md|dm-|loop\d|nbd|rbd|zd|zvol|mapper|disk)/;
/** Matches the address by which a container refers to a port on the engine's machine. */
const HOST_PORT = /host\.docker\.internal:(\d+)/g;
/**
 * The name of an extra network that connects the nodes if they have no network in common, so that probes can reach
 * them. Service names do not resolve on this network.
 */
export const PROBE_NETWORK = 'labrys-probes';
/** The settings of a service that belong to its network namespace. */
const OF_NAMESPACE = ['hostname', 'domainname', 'dns', 'dns_opt', 'dns_search', 'extra_hosts', 'mac_address'];
const REMOVED = [
  'container_name',
  'ports',
  'expose',
  'links',
  'external_links',
  'profiles',
  'develop',
  'label_file',
  'build',
  'use_api_socket',
];

export interface CopyRequest {
  /** The Compose project name of the copy. */
  readonly project: string;
  /** The names of the services whose containers are nodes. */
  readonly nodes: readonly string[];
  /**
   * The labels for every container, network and volume. They replace the labels in the user's Compose file, which could
   * make other programs on the same engine react to the test's containers.
   */
  readonly labels: Readonly<Record<string, string>>;
  readonly copies: Copies;
  readonly product: EngineFacts['product'];
}

/**
 * Returns the name of the service that holds a node's network namespace, like the pause container of a Kubernetes pod.
 * Because of this service, a node keeps its addresses, DNS names and packet filter while the engine stops, starts or
 * replaces the node's own container.
 */
export const holderOf = (node: string): string => `${node}-labrys-net`;

/**
 * Throws a {@link UsageError} if a copy of the project would still use the user's own containers, ports, disks or
 * network.
 */
export function requireSeparable({ services, networks = {} }: Model): void {
  const refuse = (what: string, hint: string): never => {
    throw new UsageError(`${what}, so a test could disturb other things that run on this machine`, { hint });
  };
  const published = Object.values(services).flatMap(({ ports = [] }) => ports.map((port) => port.published));
  for (const [name, service] of Object.entries(services)) {
    const shared = ['network_mode', 'pid', 'ipc', 'volumes_from'].flatMap((key) =>
      [service[key]].flat().map((value) => `${key}: ${String(value)}`),
    );
    const setting =
      shared.find((one) => /^(network_mode|pid): host$|: container:/.test(one)) ??
      service.devices
        ?.map((one) => (typeof one === 'string' ? one : one.source))
        .find((path) => DISK.test(path)) ??
      (service['provider'] && 'provider');
    if (typeof setting === 'string')
      refuse(
        `the service ${name} has \`${setting}\``,
        'Remove that setting for the test, or give the service a profile, so that it is not started.',
      );
    for (const [address, port] of JSON.stringify(service).matchAll(HOST_PORT))
      if (published.includes(port))
        refuse(
          `the service ${name} connects to the published port ${address}`,
          'A test does not publish ports, so that address would reach your own running project. Use the service’s name and port instead.',
        );
  }
  for (const [name, { driver }] of Object.entries(networks))
    if (driver === 'macvlan' || driver === 'ipvlan')
      refuse(`the network ${name} has \`driver: ${driver}\``, 'Use a bridge network for the test.');
}

/**
 * The resource limits of a service. Each has a name under the service itself, perhaps another under
 * `deploy.resources.limits`, and a field of `docker info` that says whether the engine can enforce it.
 */
const LIMITS = [
  ['mem_limit', 'memory', 'MemoryLimit'],
  ['cpus', 'cpus', 'CpuCfsQuota'],
  ['cpu_quota', '', 'CpuCfsQuota'],
  ['cpuset', '', 'CPUSet'],
  ['pids_limit', 'pids', 'PidsLimit'],
] as const;

/**
 * Throws an {@link EnvironmentError} if a service has a resource limit that the engine cannot enforce. Docker would
 * ignore the limit with only a warning. Podman refuses to start such a service, and its `docker info` is not reliable.
 */
export function requireLimits({ services }: Model, { product, info }: EngineFacts): void {
  for (const [name, service] of product === 'Docker' ? Object.entries(services) : [])
    for (const [setting, deployed, field] of LIMITS)
      if (info[field] === false && (service[setting] || service.deploy?.resources?.limits?.[deployed]))
        throw new EnvironmentError(
          `the service ${name} has the limit \`${service[setting] ? setting : deployed}\`, which this engine would ignore`,
          {
            hint: 'Give the engine that control group (see the warnings of `docker info`), or remove the limit for the test.',
          },
        );
}

/**
 * Returns the services that Compose must build. If several services have the same image, only one of them is included.
 * Each image is named after a hash of its `build` section, so that the next test can reuse the image's layers and the
 * user's own image is not overwritten.
 */
export function buildsOf({ services }: Model): Readonly<Record<string, ComposeService>> {
  const built = Object.entries(services).filter(([, { build }]) => build !== undefined);
  const distinct = new Map(built.toReversed().map((entry) => [builtImage(entry[1]), entry]));
  return Object.fromEntries(
    [...distinct].map(([image, [name, { build = {}, platform }]]) => [
      name,
      { image, platform, build: without(build, ['tags', 'cache_to']) },
    ]),
  );
}

const builtImage = ({ build, platform }: ComposeService): string =>
  `labrys-compose:${sha256(JSON.stringify([build, platform])).slice(0, 12)}`;

/**
 * Returns the image that a service uses in the test's private copy of the project. This may be an image that another
 * service builds.
 */
export function imageIn({ name: project, services }: Model, service: ComposeService): string {
  const tagged = (image = ''): string => image.replace(/:latest$/, '');
  const [, builder] =
    Object.entries(services).find(
      ([name, { build, image = `${project}-${name}` }]) => build && tagged(image) === tagged(service.image),
    ) ?? [];
  const source = service.build ? service : builder;
  return source ? builtImage(source) : (service.image as string);
}

/**
 * Describes how the test's setup differs from a plain `docker compose up`. It returns one sentence for each difference
 * that might surprise the user.
 */
export function differencesOf(model: Model, copies: Copies): readonly string[] {
  const volumes = Object.entries(model.volumes ?? {}).filter(
    ([, one]) => one['external'] || one['driver_opts'],
  );
  const networks = Object.entries(model.networks ?? {}).filter(([, one]) => one['external']);
  return [
    ...volumes.map(([name]) => `the volume ${name} is replaced by an empty one`),
    ...networks.map(([name]) => `the external network ${name} is replaced by a new one`),
    ...[...copies.keys()].map((path) => `the containers get a copy of ${unescaped(path)}`),
    ...socketsOf(model).map((path) => `${path} is not mounted`),
  ];
}

/**
 * Returns the isolated copy of the user's Compose project that a test starts. In the copy, each node is a separate
 * service, and an additional service holds its network namespace (see {@link holderOf}).
 */
export function privateCopy(model: Model, request: CopyRequest): Model {
  const { project, nodes, labels } = request;
  const expand = (name: string): readonly string[] => (nodes.includes(name) ? nodesOf(model, name) : [name]);
  const networksOf = (name: string): readonly string[] =>
    Object.keys(model.services[name]?.networks ?? { default: null });
  const isConnected = nodes.every((a) =>
    nodes.every((b) => networksOf(a).some((one) => networksOf(b).includes(one))),
  );
  const services: Record<string, ComposeService> = {};
  for (const [name, service] of Object.entries(model.services))
    for (const [i, own] of expand(name).entries()) {
      const separate: ComposeService = {
        ...without(service, REMOVED),
        ...referencesOf(service, expand, nodes),
        ...(hasOwnAddress(service) && {
          network_mode: undefined,
          networks: withAliases(model, name, own, i + 1),
        }),
        image: imageIn(model, service),
        pull_policy: 'never',
        labels,
        // Override the user's logging driver, which might send the output to a server or discard it.
        logging: { driver: 'json-file', options: { 'max-size': '100m' } },
        volumes: service.volumes?.map((mount) => privateMount(mount, request.copies)),
      };
      if (nodes.includes(name)) Object.assign(services, withHolder(own, separate, request, isConnected));
      else services[own] = separate;
    }
  // The engine connects one container to its networks at a time. The nodes whose health others wait for go first.
  const holders = nodes.flatMap(expand).map(holderOf);
  const urgent = awaitedIn({ ...model, services })
    .map(holderOf)
    .filter((name) => holders.includes(name));
  const afterUrgent = Object.fromEntries(urgent.map((name) => [name, { condition: 'service_started' }]));
  for (const name of holders)
    if (urgent.length > 0 && !urgent.includes(name))
      services[name] = { ...services[name], depends_on: afterUrgent };
  const networks = {
    default: {},
    ...model.networks,
    ...(!isConnected && { [PROBE_NETWORK]: { internal: true } }),
  };
  return {
    ...model,
    ...privateFiles(model, request.copies),
    name: project,
    services,
    networks: mapValues(networks, (one, name) => ({
      ...only(one, ['internal', 'ipam', 'enable_ipv6']),
      ...(model.networks?.[name]?.['external'] === true && subnetFor(model, name)),
      labels,
    })),
    volumes: mapValues(model.volumes ?? {}, () => ({ labels })),
  };
}

/** Returns the networks of a project, and gives one of the `free` subnets to each network that does not specify one. */
export function withSubnets({ networks = {} }: Model, free: readonly string[]): Model['networks'] {
  const subnets = free.values();
  return mapValues(networks, (one) =>
    (one['ipam'] as { config?: unknown } | undefined)?.config
      ? one
      : { ...one, ipam: { config: [{ subnet: subnets.next().value }] } },
  );
}

/**
 * Chooses a subnet for the private network that replaces an external network in a test. The Compose file does not
 * specify the subnet of an external network, but services with static IP addresses need one. The result is the smallest
 * subnet of at least 256 addresses that contains all the static addresses. Other containers are assigned addresses from
 * a part of the subnet that contains no static addresses.
 */
function subnetFor({ services }: Model, network: string): { readonly ipam?: object } {
  const fixed = Object.values(services)
    .flatMap(({ networks }) => networks?.[network]?.ipv4_address ?? [])
    .map((address) => address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0));
  const [first] = fixed;
  if (first === undefined) return {};
  let size = 256;
  while (fixed.some((one) => Math.floor(one / size) !== Math.floor(first / size))) size *= 2;
  const base = first - (first % size);
  const text = (address: number): string => [24, 16, 8, 0].map((bits) => (address >>> bits) & 255).join('.');
  const parts = Array.from({ length: 7 }, (_, i) => base + ((7 - i) * size) / 8);
  const free = parts.find((from) => !fixed.some((one) => one >= from && one < from + size / 8));
  const bits = 32 - Math.log2(size);
  const config = {
    subnet: `${text(base)}/${bits}`,
    gateway: text(fixed.includes(base + 1) ? base + size - 2 : base + 1),
    ...(free !== undefined && { ip_range: `${text(free)}/${bits + 3}` }),
  };
  return { ipam: { config: [config] } };
}

/**
 * Rewrites the settings that refer to other services, such as `depends_on`. This is needed because a test replaces a
 * service that has replicas with one service per node.
 */
function referencesOf(
  service: ComposeService,
  expand: (name: string) => readonly string[],
  nodes: readonly string[],
): ComposeService {
  const first = (name: string): string => expand(name)[0] ?? name;
  const shared = (mode: unknown, rename: (name: string) => string): string | undefined =>
    (mode as string | undefined)?.replace(/(?<=^service:).*/, rename);
  return {
    depends_on: Object.fromEntries(
      Object.entries(service.depends_on ?? {}).flatMap(([name, how]) =>
        expand(name).map((one) => [one, how]),
      ),
    ),
    network_mode: shared(service.network_mode, (name) =>
      nodes.includes(name) ? holderOf(first(name)) : name,
    ),
    pid: shared(service['pid'], first),
    ipc: shared(service['ipc'], first),
    volumes_from: service.volumes_from?.map((from) => from.replace(/^[^:]+/, first)),
  };
}

/**
 * Returns a service's networks with DNS aliases added. The aliases keep the service reachable under all the names that
 * it has in the user's original project.
 */
function withAliases(model: Model, name: string, own: string, replica: number): ComposeService['networks'] {
  const { networks = { default: null }, container_name: container = `${model.name}-${name}-${replica}` } =
    model.services[name] as ComposeService;
  const links = Object.values(model.services).flatMap((service) => service.links ?? []);
  const linked = links.flatMap((link) => (link.startsWith(`${name}:`) ? link.slice(name.length + 1) : []));
  return mapValues(networks, (network) => ({
    ...network,
    aliases: [...new Set([name, own, container, ...linked, ...(network?.aliases ?? [])])],
  }));
}

function withHolder(
  name: string,
  service: ComposeService,
  { labels, product }: CopyRequest,
  isConnected: boolean,
) {
  const holder = holderOf(name);
  const sysctls = service.sysctls ?? {};
  const ofNetwork = Object.keys(sysctls).filter((key) => key.startsWith('net.'));
  // Docker gives a container the host name of the container whose network it joins. Podman gives it a name of its own,
  // which resolves to 127.0.0.1, unless both containers are given the same name.
  const ownName = product === 'Podman' && { hostname: service['hostname'] ?? name };
  return {
    [holder]: {
      ...only(service, OF_NAMESPACE),
      ...ownName,
      image: AGENT_IMAGE,
      pull_policy: 'never',
      entrypoint: ['/hold'],
      labels,
      networks: { ...service.networks, ...(!isConnected && { [PROBE_NETWORK]: null }) },
      sysctls: only(sysctls, ofNetwork),
    },
    [name]: {
      ...without(service, [...OF_NAMESPACE, 'networks', 'scale']),
      ...ownName,
      deploy: service.deploy && without(service.deploy, ['replicas']),
      labels: { ...labels, [NODE]: name },
      network_mode: `service:${holder}`,
      depends_on: { ...service.depends_on, [holder]: { condition: 'service_started' } },
      sysctls: without(sysctls, ofNetwork),
    },
  };
}

type Fields<T> = Readonly<Record<string, T>>;

const only = <T>(all: Fields<T>, keys: readonly string[]): Fields<T> =>
  Object.fromEntries(Object.entries(all).filter(([key]) => keys.includes(key)));
const without = <T>(all: Fields<T>, keys: readonly string[]): Fields<T> =>
  Object.fromEntries(Object.entries(all).filter(([key]) => !keys.includes(key)));
const mapValues = <T, U>(all: Fields<T>, map: (value: T, key: string) => U): Fields<U> =>
  Object.fromEntries(Object.entries(all).map(([key, value]) => [key, map(value, key)]));
