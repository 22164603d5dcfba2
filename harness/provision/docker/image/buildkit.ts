/**
 * The parts of BuildKit's protocol that a build through Docker's API needs. dockerode implements them too, but with
 * gRPC libraries that read their schemas from files, and that would double the size of Labrys' package.
 */
import type Docker from 'dockerode';
import { randomUUID } from 'node:crypto';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { describeEngine } from '../engine/describe-engine.ts';
import { hijack } from '../engine/process.ts';

/** The first version of Docker whose `docker build` uses BuildKit by default. */
const DEFAULT_SINCE = 23;
/** Matches the features of a Dockerfile that the classic builder does not have. */
const NEEDS_BUILDKIT =
  /^#\s*syntax\s*=|^\s*(RUN|COPY|ADD)\s+(--\S+\s+)*(--(?!from=|chown=)\w|<<)|\$\{?(BUILD|TARGET)(PLATFORM|OS|ARCH)/im;
/** A gRPC message that contains the health status `SERVING`. */
const SERVING = Buffer.from([0, 0, 0, 0, 2, 0x08, 1]);

/**
 * Returns whether a Dockerfile is built with BuildKit. It is if the engine's own `docker build` would use BuildKit, or
 * if the file needs it. Podman's builder understands the same files, and is reached through the classic API.
 */
export async function usesBuildKit(docker: Docker, dockerfile: string): Promise<boolean> {
  const { product, version } = await describeEngine(docker);
  return (
    product === 'Docker' && (Number.parseInt(version) >= DEFAULT_SINCE || NEEDS_BUILDKIT.test(dockerfile))
  );
}

/**
 * Opens a session, which is a connection over which the builder can call its client. BuildKit does not pull images
 * without one. This session offers no services, so the builder pulls anonymously, and only checks that it is alive.
 */
export async function openSession(docker: Docker): Promise<{ readonly id: string } & Disposable> {
  const id = randomUUID();
  const connection = await hijack(docker, '/session', { Upgrade: 'h2c', 'X-Docker-Expose-Session-Uuid': id });
  const server = createServer().on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    stream.on('error', () => {}).resume();
    const headers = { 'content-type': 'application/grpc' };
    // The status 12 means that a method is not implemented.
    if (path !== '/grpc.health.v1.Health/Check')
      return stream.respond({ ...headers, 'grpc-status': '12' }, { endStream: true });
    stream.respond(headers, { waitForTrailers: true });
    stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).end(SERVING);
  });
  server.emit('connection', connection);
  return { id, [Symbol.dispose]: () => void connection.destroy() };
}
