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

/**
 * Returns the names of the steps that have begun and the output of commands, given a progress report in base64. The
 * report is a `StatusResponse` of BuildKit's control.proto.
 */
export function linesOfTrace(trace: string): readonly string[] {
  return fieldsOf(Buffer.from(trace, 'base64')).flatMap(([number, content]) => {
    const fields = new Map(number === 1 || number === 3 ? fieldsOf(content) : []);
    // Field 1 describes a step, with its name in field 3, and the times of its start and its end in fields 5 and 6.
    if (number === 1) return fields.has(5) && !fields.has(6) ? [String(fields.get(3))] : [];
    // Field 3 is a piece of output, with the text in field 4.
    return String(fields.get(4) ?? '').split('\n');
  });
}

/** Returns the numbers and contents of the strings and messages in a Protocol Buffers message. Integers are skipped. */
function fieldsOf(message: Buffer): readonly (readonly [number, Buffer])[] {
  let at = 0;
  const integer = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * integer();
  };
  const fields: [number, Buffer][] = [];
  while (at < message.length) {
    const [tag, length] = [integer(), integer()];
    if (tag % 8 === 2) fields.push([tag >> 3, message.subarray(at, (at += length))]);
  }
  return fields;
}
