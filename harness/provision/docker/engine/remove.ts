import type Docker from 'dockerode';
import { dockerError, reasonOf, statusOf } from './error.ts';
import { HARNESS, RUN } from './labels.ts';
import { thisHarness } from './owner.ts';

/**
 * Removes all containers, networks and volumes of a run, which it finds by their labels. It removes only what this
 * harness process created, because a harness in another directory or on another machine may be using the same run ID.
 */
export async function removeRun(docker: Docker, run: string): Promise<void> {
  const filters = { label: [`${RUN}=${run}`, `${HARNESS}=${thisHarness()}`] };
  try {
    await removeContainers(docker, filters.label);
    const networks = await docker.listNetworks({ filters });
    await Promise.all(networks.map(({ Id }) => ignoreMissing(() => docker.getNetwork(Id).remove())));
    const volumes = await volumesWith(docker, filters.label);
    await Promise.all(volumes.map(({ Name }) => ignoreMissing(() => docker.getVolume(Name).remove())));
  } catch (cause) {
    throw dockerError(`cannot remove the containers and networks of run ${run}`, cause);
  }
}

/**
 * Removes the containers that have all of the given labels. Podman does not remove a container while another one uses
 * its namespaces or volumes, so the removal is repeated for as long as it makes progress.
 */
export async function removeContainers(docker: Docker, label: string[]): Promise<void> {
  const containers = await docker.listContainers({ all: true, filters: { label } });
  const results = await Promise.allSettled(containers.map(({ Id }) => removeContainer(docker, Id)));
  const failures = results.filter((result) => result.status === 'rejected');
  if (failures.length === 0) return;
  if (failures.length === containers.length) throw failures[0]?.reason;
  await removeContainers(docker, label);
}

/** Returns the volumes that have all of the given labels. Some engines respond with null instead of an empty list. */
export const volumesWith = async (
  docker: Docker,
  label: string[],
): Promise<readonly Docker.VolumeInspectInfo[]> =>
  (await docker.listVolumes({ filters: { label } })).Volumes ?? [];

/** Removes a container, along with the anonymous volumes that its image declares. */
export async function removeContainer(docker: Docker, id: string): Promise<void> {
  const container = docker.getContainer(id);
  await ignoreMissing(async () => {
    try {
      await container.remove({ force: true, v: true });
    } catch (cause) {
      if (!/already in progress/.test(reasonOf(cause))) throw cause;
      await container.wait({ condition: 'removed' });
    }
  });
}

export async function ignoreMissing(act: () => Promise<unknown>): Promise<void> {
  try {
    await act();
  } catch (cause) {
    if (statusOf(cause) !== 404) throw cause;
  }
}
