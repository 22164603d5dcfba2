/**
 * Puts the volumes of a Compose project's nodes on fault-injecting disks.
 *
 * A disk must survive restarts of its container, so it is mounted on the engine's machine, and each of the node's
 * volumes is a directory on that disk. The mount points are inside a tmpfs volume that only the agent uses. When the
 * agent exits for any reason, the engine detaches that volume along with everything mounted in it, so no stale mounts
 * are left behind.
 */
import type Docker from 'dockerode';
import { existsSync } from 'node:fs';
import type { ClusterSpec, NodeDisk } from '../../../runtime.ts';
import { eachOf } from '../../cluster.ts';
import { diskDataIn, mountDisk } from '../../disk.ts';
import { encode } from '../../processes.ts';
import type { ContainerAgent } from '../agent/agent.ts';
import { copyPermissions, emptyCopies } from './copy-files.ts';
import { imageVolumes } from './image-volumes.ts';
import { escaped, unescaped, type Model, type Mount, type ComposeService } from './model.ts';
import type { Copies } from './mounts.ts';

/**
 * Where the agent's container mounts the two volumes of the fault-injecting disks. One volume holds the disks' mount
 * points, and the other holds their durable data.
 */
const IN_AGENT = { mounts: '/disks/mounts', data: '/disks/data' } as const;

/**
 * Creates one volume for the disks' mount points and one for their durable data. The agent's container must be started
 * with the mounts that this function returns.
 */
export async function createDiskVolumes(
  docker: Docker,
  project: string,
  labels: Readonly<Record<string, string>>,
): Promise<readonly Docker.MountSettings[]> {
  const [mounts, data] = volumeNames(project);
  await docker.createVolume({ Name: mounts, Labels: labels, DriverOpts: { type: 'tmpfs', device: 'tmpfs' } });
  await docker.createVolume({ Name: data, Labels: labels });
  return [
    { Type: 'volume', Source: mounts, Target: IN_AGENT.mounts },
    { Type: 'volume', Source: data, Target: IN_AGENT.data },
  ];
}

const volumeNames = (project: string) => [`${project}-labrys-disks`, `${project}-labrys-durable`] as const;

export interface DisksRequest extends Pick<ClusterSpec, 'nodes' | 'log'> {
  readonly docker: Docker;
  /** The test's private copy of the Compose project. */
  readonly copy: Model;
  readonly labels: Readonly<Record<string, string>>;
  readonly machine: ContainerAgent;
  readonly copies: Copies;
  /** Resolves when the project's images are present. */
  readonly images: Promise<void>;
  readonly signal: AbortSignal;
}

export interface ProjectDisks {
  readonly byNode: ReadonlyMap<string, NodeDisk>;
  /**
   * Rewrites a Compose project so that its nodes' volumes are on the fault-injecting disks. It works for both the old
   * and the new version in an upgrade.
   */
  readonly withVolumes: (version: Model) => Model;
}

/** Mounts a fault-injecting disk for each node. Disposing of `resources` unmounts the disks. */
export async function mountDisks(
  request: DisksRequest,
  resources: AsyncDisposableStack,
): Promise<ProjectDisks> {
  const { docker, copy, labels, machine, nodes, log, signal } = request;
  const container = { id: '', pid: await machine.enginePid(), started: 0 };
  const [mounts, data] = await eachOf(volumeNames(copy.name), (name) => docker.getVolume(name).inspect());
  const makeFolder = (path: string) => machine.agent.request('make-folder', container.pid, encode(path));
  const emptyFolders = await emptyCopies(machine, request.copies, signal);
  const existing = [...request.copies].flatMap(([path, to]) => (existsSync(unescaped(path)) ? to : []));
  const disks = await eachOf(nodes, async (name) => {
    const folders = { hold: `${mounts?.Mountpoint}/${name}`, data: `${data?.Mountpoint}/${name}` };
    await eachOf(Object.values(folders), makeFolder);
    const disk = await mountDisk({ name, machine, container, folders }, resources);
    const volumes = (await dataMounts(request, name, emptyFolders)).map((mount, i) => ({
      mount: { ...mount, type: 'volume', source: `${name}-labrys-disk-${i}` },
      folder: `${diskDataIn(folders)}/${i}`,
    }));
    await eachOf(volumes, async ({ mount, folder }) => {
      await makeFolder(folder);
      const replaced = copy.services[name]?.volumes?.find(({ target }) => target === mount.target);
      // A server that does not run as root may insist on owning its data directory, as PostgreSQL does.
      if (replaced?.source !== undefined && existing.includes(replaced.source))
        await copyPermissions(machine, replaced.source, folder, signal);
    });
    const targets = volumes.map(({ mount }) => mount.target).join(', ');
    if (targets) log({ progress: `disk faults affect ${targets} in ${name}` });
    const spared = (copy.services[name]?.volumes ?? [])
      .filter(({ type, read_only }) => !read_only && type !== 'tmpfs')
      .flatMap(({ target }) => (volumes.some(({ mount }) => mount.target === target) ? [] : target));
    if (targets && spared.length > 0)
      log({
        progress: `disk faults do not affect what ${name} shares or mounts from existing files: ${spared.join(', ')}`,
      });
    return { name, disk, volumes };
  });
  const unaffected = disks.filter(({ volumes }) => volumes.length === 0).map(({ name }) => name);
  if (unaffected.length > 0)
    log({
      progress: `nodes without their own volume lose no data in a power failure: ${unaffected.join(', ')}`,
    });
  const definitions = disks
    .flatMap(({ volumes }) => volumes)
    .map(({ mount, folder }) => [
      mount.source,
      { labels, driver_opts: { type: 'none', o: 'bind', device: escaped(folder) } },
    ]);
  const withVolumes = (version: Model): Model => {
    const services = { ...version.services };
    for (const { name, volumes } of disks) {
      const service = services[name] as ComposeService;
      const isReplaced = ({ target }: Mount): boolean => volumes.some(({ mount }) => mount.target === target);
      const others = (service.volumes ?? []).filter((mount) => !isReplaced(mount));
      services[name] = { ...service, volumes: [...others, ...volumes.map(({ mount }) => mount)] };
    }
    return { ...version, services, volumes: { ...version.volumes, ...Object.fromEntries(definitions) } };
  };
  return { byNode: new Map(disks.map(({ name, disk }) => [name, disk])), withVolumes };
}

/**
 * Returns the mounts in which a node stores its data. These are its writable volumes, including any declared by its
 * image, and its bind mounts of initially empty directories. A volume is excluded if it is shared with other
 * containers, because its contents must then survive a failure of this node.
 */
async function dataMounts(
  { docker, copy, images }: DisksRequest,
  name: string,
  emptyFolders: readonly string[],
): Promise<readonly Mount[]> {
  await images;
  const own = copy.services[name] as ComposeService;
  const { volumes = [] } = own;
  const others = Object.entries(copy.services).flatMap(([other, service]) =>
    other === name ? [] : [service],
  );
  if (others.some(({ volumes_from: from = [] }) => from.some((one) => one.split(':')[0] === name))) return [];
  const sources = [...volumes, ...others.flatMap((service) => service.volumes ?? [])].map(
    ({ source }) => source,
  );
  const isOwn = ({ source }: Mount): boolean =>
    !source || sources.indexOf(source) === sources.lastIndexOf(source);
  return [
    ...volumes
      .filter((mount) => isOwn(mount) && !mount.read_only)
      .flatMap((mount): readonly Mount[] => {
        if (mount.type === 'volume') return [mount];
        // Unlike a volume, a bind mount hides the image's files at the mount point. We replace the bind mount with a
        // volume, so use `nocopy` to make that volume start out empty too.
        const empty = { type: 'volume', target: mount.target, volume: { nocopy: true } };
        return emptyFolders.includes(mount.source ?? '') ? [empty] : [];
      }),
    ...(await imageVolumes(docker, own)),
  ];
}
