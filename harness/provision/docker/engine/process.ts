import type Docker from 'dockerode';
import { type Duplex, PassThrough } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { RemoteProcess } from '../../machine.ts';
import { dockerError } from './error.ts';
import { settledWithin } from './request-timeout.ts';

/** How long to wait for a process to exit after its stdin has been closed. */
const EXIT_TIMEOUT_MS = 500;

interface ProcessOptions {
  readonly hasInput?: boolean;
  readonly cwd?: string;
  /** Variables that are added to the container's environment. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

/** Starts a command in a running container. */
export async function startProcess(
  docker: Docker,
  container: Docker.Container,
  command: readonly string[],
  { hasInput = true, cwd, env }: ProcessOptions = {},
): Promise<RemoteProcess> {
  try {
    const exec = await container.exec({
      Cmd: [...command],
      WorkingDir: cwd,
      Env: env && Object.entries(env).map(([name, value]) => `${name}=${value}`),
      AttachStdin: hasInput,
      AttachStdout: true,
      AttachStderr: true,
    });
    const stream = await exec.start({ hijack: true, stdin: hasInput });
    return processOver(docker, stream, async () => (await exec.inspect()).ExitCode ?? undefined);
  } catch (cause) {
    throw dockerError(`cannot run ${command[0]} in a container`, cause);
  }
}

/**
 * Sends a request that turns its connection into a stream in both directions, and returns that stream. The request has
 * no body. dockerode would repeat the query as a body, which Podman, or Docker behind a proxy, passes on to the
 * container as input.
 */
export function hijack(docker: Docker, path: string, headers?: Record<string, string>): Promise<Duplex> {
  const request = { path, headers, method: 'POST', hijack: true, isStream: true, file: Buffer.alloc(0) };
  return new Promise((resolve, reject) =>
    docker.modem.dial({ ...request, statusCodes: { 404: 'not found' } } as never, (error, stream) =>
      error ? reject(error) : resolve(stream as Duplex),
    ),
  );
}

/** Connects to the standard streams of a container's first process. Call this before the container is started. */
export async function attach(
  docker: Docker,
  { id }: Docker.Container,
  { hasInput = true }: { readonly hasInput?: boolean } = {},
): Promise<RemoteProcess> {
  // dockerode removes the last character of a path that has a query, so the query ends with a spare `&`.
  const query = `stream=true&stdin=${hasInput}&stdout=true&stderr=true`;
  return processOver(
    docker,
    await hijack(docker, `/containers/${id}/attach?${query}&`),
    async () => undefined,
  );
}

/** Wraps a hijacked engine connection, which carries a process's standard streams, as a {@link RemoteProcess}. */
export function processOver(
  docker: Docker,
  stream: NodeJS.ReadWriteStream,
  exitCode: () => Promise<number | undefined>,
): RemoteProcess {
  const connection = stream as Duplex; // The stream is really a Duplex, although dockerode declares it with a more general type.
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  docker.modem.demuxStream(connection, stdout, stderr);
  const ended = finished(connection, { writable: false })
    .then(exitCode)
    .catch(() => undefined)
    .finally(() => {
      stdout.end();
      stderr.end();
    });
  return {
    stdin: connection,
    stdout,
    stderr,
    ended,
    close: () => {
      connection.end();
      // Some engines keep the connection open after the remote process has exited, which would prevent the harness from
      // exiting.
      void settledWithin(ended, EXIT_TIMEOUT_MS).then(() => connection.destroy());
    },
  };
}
