import { packTar } from '../archive/tar.ts';
import { recordOutput } from '../output.ts';
import { inContainer, type Sandbox } from '../sandbox.ts';
import type { Engine } from './engine/engine.ts';
import { dockerError } from './engine/error.ts';
import { labelsOf, NODE, resourceName } from './engine/labels.ts';
import { describeImage } from './image/describe-image.ts';
import { attach, startProcess } from './engine/process.ts';
import { settledWithin } from './engine/request-timeout.ts';
import type { BridgeNetwork } from './network/bridge-network.ts';

const { data: DATA, hold: HOLD } = inContainer;
/** How long to wait for a container's last output after it has exited. */
const OUTPUT_TIMEOUT_MS = 5_000;

export interface ContainerRequest {
  readonly engine: Engine;
  readonly run: string;
  readonly name: string;
  readonly image: string;
  readonly network: BridgeNetwork;
  /** The `hold` executable, compiled for the engine's machine. */
  readonly hold: Buffer;
  /** The node's subdirectory of the run's directory. */
  readonly folder: string;
  /** The run's cleanup stack. `startContainer` adds a callback to it that waits for the container's last output. */
  readonly resources: AsyncDisposableStack;
  /** Whether to keep the node's data in a volume, so that a second container can use it. */
  readonly sharesData?: boolean;
  /**
   * The ID of the node's existing container, if the new container is to run beside it. The two containers then share
   * their network namespace and volumes.
   */
  readonly beside?: string;
}

type StartedContainer = Pick<Sandbox, 'folders' | 'addresses' | 'start' | 'image'> & {
  readonly id: string;
  /** The ID of the container's first process. */
  readonly pid: number;
};

/**
 * Creates and starts a node's container. The container's first process is `hold`, which starts the node itself later.
 */
export async function startContainer({
  engine: { docker },
  run,
  name,
  image,
  network,
  hold,
  folder,
  resources,
  sharesData,
  beside,
}: ContainerRequest): Promise<StartedContainer> {
  const containerName = resourceName(run, beside === undefined ? name : `${name}-new`);
  try {
    const container = await docker.createContainer({
      name: containerName,
      Image: image,
      Entrypoint: [`${HOLD}/hold`],
      Cmd: [],
      WorkingDir: DATA,
      ...(beside === undefined && { Hostname: name }),
      ...(sharesData && { Volumes: { [DATA]: {} } }),
      Labels: labelsOf(run, { [NODE]: name }),
      AttachStdout: true,
      AttachStderr: true,
      // Disable the container engine's logging. The engine would otherwise keep its own copy of the output, which has
      // no size limit and can be up to nine times as large as the output itself.
      HostConfig: {
        ...(beside === undefined
          ? { NetworkMode: network.name }
          : { NetworkMode: `container:${beside}`, VolumesFrom: [beside] }),
        LogConfig: { Type: 'none', Config: {} },
      },
    });
    // Make the directories world-writable, because the image may run as any user.
    const folders = [DATA, HOLD].map((path) => ({
      path: `${path.slice(1)}/`,
      content: Buffer.alloc(0),
      mode: 0o777,
    }));
    const program = { path: `${HOLD.slice(1)}/hold`, content: hold, mode: 0o755 };
    await container.putArchive(await packTar([...folders, program]), { path: '/' });
    const written = recordOutput(folder, await attach(docker, container, { hasInput: false }));
    resources.defer(() => settledWithin(written, OUTPUT_TIMEOUT_MS));
    await container.start();
    const info = await container.inspect();
    const { IPAddress: host = '', GlobalIPv6Address: host6 } =
      info.NetworkSettings.Networks[network.name] ?? {};
    return {
      id: container.id,
      pid: info.State.Pid,
      folders: inContainer,
      addresses: [host, ...(host6 ? [host6] : [])],
      start: (command) => startProcess(docker, container, [`${HOLD}/hold`, ...command], { hasInput: false }),
      image: describeImage(info),
    };
  } catch (cause) {
    throw dockerError(`cannot start container ${containerName} from ${image}`, cause);
  }
}
