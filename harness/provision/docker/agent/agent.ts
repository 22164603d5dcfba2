import type Docker from 'dockerode';
import { fileURLToPath } from 'node:url';
import { agentFiles } from '../../../agent/agent.ts';
import { machineOf, type Machine } from '../../machine.ts';
import { readFileOf } from '../../processes.ts';
import { describeEngine } from '../engine/describe-engine.ts';
import type { Engine } from '../engine/engine.ts';
import { dockerError } from '../engine/error.ts';
import { AGENT, labelsOf, NODE, resourceName } from '../engine/labels.ts';
import { attach, startProcess } from '../engine/process.ts';
import type { ProgressLog } from '../engine/progress.ts';
import type { ContainerImageRequest } from '../image/image.ts';

/** The name of the container image in which the agent runs. */
export const AGENT_IMAGE = 'labrys-agent';
/** The base image of the agent and of most of the systems that ship with Labrys. */
export const BASE = 'debian:bookworm-slim';

/**
 * Describes the agent's image. It is Debian with nftables, the agent's Perl scripts and its C programs, which are
 * compiled as part of the image build.
 */
export const agentImage = (): ContainerImageRequest => ({
  image: AGENT_IMAGE,
  build: {
    context: fileURLToPath(new URL('image', import.meta.url)),
    args: { BASE },
    bases: [BASE],
    extra: agentFiles(),
  },
});

/**
 * The Linux capabilities that the agent's container needs. The agent never runs with `--privileged`, because some
 * machines cannot grant that.
 */
export const AGENT_CAPABILITIES: readonly string[] = [
  'NET_ADMIN', // To change the packet filter.
  'NET_RAW', // To open raw sockets, through which the shaper sends delayed packets from the nodes' addresses.
  'SYS_ADMIN', // To enter the nodes' namespaces, and to mount control groups and fault-injecting disks.
  'SYS_CHROOT', // To read and write files in the nodes' containers.
  'SYS_PTRACE', // To open a process's namespaces, and to read and write its memory.
  'DAC_OVERRIDE', // To access the namespaces and memory of other users' processes.
  'KILL', // To stop and resume other users' processes.
  'SETUID', // To switch to a process's user in order to change its resource limits.
  'SETGID',
  'CHOWN', // To set the owner of files on fault-injecting disks.
  'FOWNER',
];

/** The engine's machine, as the agent's container gives access to it. */
export interface ContainerAgent extends Machine {
  readonly container: Docker.Container;
  /** Whether the container shares the network namespace of the engine's machine, which contains the engine's bridges. */
  readonly isOnHostNetwork: boolean;
  /**
   * Returns the ID of a process in the engine's mount namespace, in which the engine resolves the paths of volumes and
   * bind mounts. It is the parent of the container's first process.
   */
  enginePid(): Promise<number>;
}

/**
 * Starts the agent for one run, in a container on the engine's machine. The agent can access the nodes' processes and
 * namespaces, so the nodes' images do not need any tools.
 *
 * The agent's connection also tells it that the harness is still alive. When the connection closes, the agent undoes
 * all faults, terminates the nodes and exits, and the engine then removes its container.
 */
export async function startContainerAgent(
  { docker }: Engine,
  run: string,
  log: ProgressLog,
  failingDisks = false,
  name = resourceName(run, 'agent'),
  mounts: readonly Docker.MountSettings[] = [],
): Promise<ContainerAgent> {
  // An agent of a rootless engine can leave the machine's own network namespace, but cannot return to it. Before version
  // 29, rootless Docker gives its containers the namespace of its bridges instead, to which the agent can return.
  const { isRootless, product, version } = await describeEngine(docker);
  const isOnHostNetwork = !isRootless || (product === 'Docker' && Number.parseInt(version) < 29);
  try {
    const container = await docker.createContainer({
      name,
      Image: AGENT_IMAGE,
      Labels: labelsOf(run, { [NODE]: 'agent', [AGENT]: 'true' }),
      OpenStdin: true,
      StdinOnce: true,
      AttachStdin: true,
      HostConfig: {
        AutoRemove: true,
        NetworkMode: isOnHostNetwork ? 'host' : 'bridge',
        PidMode: 'host',
        UsernsMode: 'host',
        // dockerode's type definitions do not include this option, hence the cast.
        ...({ CgroupnsMode: 'host' } as object),
        Mounts: [...mounts],
        CapDrop: ['ALL'],
        CapAdd: [...AGENT_CAPABILITIES],
        SecurityOpt: ['seccomp=unconfined', 'apparmor=unconfined', 'label=disable'],
        Devices: failingDisks
          ? [{ PathOnHost: '/dev/fuse', PathInContainer: '/dev/fuse', CgroupPermissions: 'rw' }]
          : [],
      },
    });
    const process = await attach(docker, container);
    await container.start();
    const machine = machineOf({
      name: 'the agent on the engine’s machine',
      agent: process,
      start: (command) => startProcess(docker, container, command),
      log,
    });
    const enginePid = async (): Promise<number> => {
      const status = await readFileOf(
        machine.agent,
        'self',
        `/proc/${(await container.inspect()).State.Pid}/status`,
      );
      return Number(/^PPid:\s*(\d+)/m.exec(status)?.[1]);
    };
    return Object.assign(machine, { container, isOnHostNetwork, enginePid });
  } catch (cause) {
    throw dockerError(`cannot start the agent ${name}`, cause);
  }
}
