import type Docker from 'dockerode';
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { EnvironmentError } from '../../../errors.ts';
import { reasonOf } from './error.ts';
import { EngineTimeout, withRequestTimeout } from './request-timeout.ts';
import { sha256 } from '../../../support/sha256.ts';

/** How long an engine may take to respond to a ping. */
const PING_TIMEOUT_MS = 5_000;
/** Matches the URL scheme of a Unix socket or a Windows named pipe. */
const SOCKET = /^(unix|npipe):\/\//;

/** A connection to a running container engine, which is either Docker or another engine with the same API. */
export interface Engine {
  readonly docker: Docker;
  /** The engine's address, such as `unix:///var/run/docker.sock`. */
  readonly url: string;
}

/**
 * Connects to a container engine. It uses the engine specified by DOCKER_HOST, or otherwise the engine that the docker
 * command would use. If neither is configured, it uses the first engine that responds on one of the default sockets of
 * Docker, Docker Desktop, rootless Docker and Podman.
 *
 * @param requestTimeoutMs The timeout for all later requests. See {@link withRequestTimeout}.
 */
export async function connect(requestTimeoutMs?: number): Promise<Engine> {
  const Dockerode = (await import('dockerode')).default;
  const refusals: string[] = [];
  for (const url of candidates()) {
    const createClient = (): Docker =>
      SOCKET.test(url) ? new Dockerode({ socketPath: url.replace(SOCKET, '') }) : fromUrl(Dockerode, url);
    try {
      await withRequestTimeout(createClient(), PING_TIMEOUT_MS).ping();
      return { docker: withRequestTimeout(createClient(), requestTimeoutMs), url };
    } catch (cause) {
      const timedOut = cause instanceof EngineTimeout;
      refusals.push(
        `${url}: ${timedOut ? `no response within ${PING_TIMEOUT_MS / 1000} s` : reasonOf(cause)}`,
      );
    }
  }
  throw new EnvironmentError(`no Docker engine is responding (${refusals.join('; ')})`, {
    hint: hintFor(refusals),
  });
}

function candidates(): string[] {
  const named = process.env['DOCKER_HOST'] ?? contextHost();
  if (named) return [named.includes('://') ? named : `tcp://${named}`];
  if (process.platform === 'win32') return ['npipe:////./pipe/docker_engine'];
  const runtime = process.env['XDG_RUNTIME_DIR'];
  const sockets = [
    '/var/run/docker.sock',
    join(homedir(), '.docker/run/docker.sock'),
    ...(runtime ? [join(runtime, 'docker.sock'), join(runtime, 'podman/podman.sock')] : []),
    '/run/podman/podman.sock',
  ];
  const present = sockets.filter((path) => existsSync(path));
  return (present.length > 0 ? present : ['/var/run/docker.sock']).map((path) => `unix://${path}`);
}

/** Returns the address of the engine that was selected with `docker context use`, if any. */
function contextHost(): string | undefined {
  try {
    const home = process.env['DOCKER_CONFIG'] ?? join(homedir(), '.docker');
    const config = JSON.parse(readFileSync(join(home, 'config.json'), 'utf8')) as { currentContext?: string };
    const name = process.env['DOCKER_CONTEXT'] ?? config.currentContext;
    if (!name || name === 'default') return undefined;
    const folder = sha256(name);
    const meta = JSON.parse(readFileSync(join(home, 'contexts/meta', folder, 'meta.json'), 'utf8')) as {
      Endpoints?: { docker?: { Host?: string } };
    };
    return meta.Endpoints?.docker?.Host;
  } catch {
    return undefined; // Docker's configuration is missing or invalid, so assume that no context is selected. The docker command itself reports an invalid configuration.
  }
}

/**
 * Creates a client for the given URL. dockerode supports every form of DOCKER_HOST, including those that use
 * certificates, but reads it only from the environment, so the variable is set temporarily.
 */
function fromUrl(Dockerode: typeof Docker, url: string): Docker {
  const before = process.env['DOCKER_HOST'];
  process.env['DOCKER_HOST'] = url;
  try {
    return new Dockerode();
  } finally {
    if (before === undefined) delete process.env['DOCKER_HOST'];
    else process.env['DOCKER_HOST'] = before;
  }
}

function hintFor(refusals: readonly string[]): string {
  if (process.platform !== 'linux')
    return 'Install and start Docker Desktop, or set DOCKER_HOST to a running engine.';
  if (refusals.some((line) => line.includes('EACCES')))
    return 'Your user is not allowed to use its socket. Join the docker group and log in again, or use --runtime local.';
  return 'Start it (`systemctl start docker`, or `systemctl --user start podman.socket`), set DOCKER_HOST to a running engine, or use --runtime local, which does not need Docker.';
}
