import type { Diagnosis, Leftover, Maintenance } from '../../runtime.ts';
import { diagnosis } from '../try-capabilities.ts';
import { BASE } from './agent/agent.ts';
import { tryEngine } from './docker.ts';
import { describeEngine } from './engine/describe-engine.ts';
import { connect } from './engine/engine.ts';
import { dockerError } from './engine/error.ts';
import { AGENT, HARNESS, RUN } from './engine/labels.ts';
import { isAlive } from './engine/owner.ts';
import { ignoreMissing, removeContainer, removeContainers, volumesWith } from './engine/remove.ts';
import { diagnoseImages } from './image/diagnose-images.ts';

/**
 * Lists everything that runs have created on the engine. Containers come first, because networks and volumes cannot be
 * removed while they are in use.
 *
 * Faults need no separate cleanup. The agent undoes them when its harness exits. If the agent was killed too, the
 * faults disappear with the containers.
 */
async function leftovers(): Promise<readonly Leftover[]> {
  const engine = await connect().catch(() => undefined);
  // If no engine is running, there is nothing to remove.
  if (engine === undefined) return [];
  const { docker } = engine;
  const filters = { label: [RUN] };
  const [containers, networks, volumes] = await Promise.all([
    docker.listContainers({ all: true, filters }),
    docker.listNetworks({ filters }),
    volumesWith(docker, filters.label),
  ]);
  // A harness in another container or on another machine cannot be examined, but its agent exits as soon as it is gone.
  const agents = containers.filter(({ Labels, State }) => AGENT in Labels && State === 'running');
  const ownerIn = (labels: Readonly<Record<string, string>>): { run: string; inUse: boolean } => ({
    run: labels[RUN] ?? '',
    inUse: isAlive(
      labels[HARNESS],
      agents.some(({ Labels }) => Labels[HARNESS] === labels[HARNESS]),
    ),
  });
  return [
    ...containers.map((container) => ({
      what: `container ${container.Names[0]?.slice(1) ?? container.Id.slice(0, 12)}`,
      ...ownerIn(container.Labels),
      remove: () =>
        // The removal may fail because other containers of the same run depend on this one.
        removeContainer(docker, container.Id).catch(() =>
          removeContainers(
            docker,
            [RUN, HARNESS].map((key) => `${key}=${container.Labels[key]}`),
          ),
        ),
    })),
    ...networks.map((network) => ({
      what: `network ${network.Name}`,
      ...ownerIn(network.Labels ?? {}),
      remove: () => ignoreMissing(() => docker.getNetwork(network.Id).remove()),
    })),
    ...volumes.map((volume) => ({
      what: `volume ${volume.Name}`,
      ...ownerIn(volume.Labels),
      remove: () => ignoreMissing(() => docker.getVolume(volume.Name).remove()),
    })),
  ];
}

/** Checks whether a container engine responds, and which faults it supports. */
const diagnose = (): Promise<readonly Diagnosis[]> =>
  diagnosis('docker engine', async () => {
    const engine = await connect();
    try {
      const { product, version, isRootless, info } = await describeEngine(engine.docker);
      const size = `${Number(info['NCPU'])} CPUs, ${Math.round(Number(info['MemTotal']) / 2 ** 30)} GiB`;
      const detail = `${isRootless ? 'rootless ' : ''}${product} ${version} at ${engine.url}, ${size}`;
      const [images, tried] = [await diagnoseImages(engine, BASE), await tryEngine(engine)];
      return [
        detail,
        ...images,
        ...(tried.length > 0 ? tried : [{ what: 'faults', works: true, detail: notTested }]),
      ];
    } catch (cause) {
      throw dockerError(`${engine.url} responds, but cannot be used`, cause);
    }
  });

const notTested = 'not tested: the first run builds the agent’s image, which takes a minute';

export const dockerMaintenance: Maintenance = { leftovers, diagnose };
