import type Docker from 'dockerode';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { EnvironmentError } from '../../../errors.ts';
import { registerRun, takeLock } from '../../run-registry.ts';
import { dockerError, reasonOf } from '../engine/error.ts';
import { followProgress, type ProgressLog } from '../engine/progress.ts';

export const ROOTFS: string = fileURLToPath(new URL('../../../../docker/base/rootfs.sh', import.meta.url));
const PULL_SILENCE_MS = 20_000;
/**
 * The timeout for building a base image. It is long because the build produces no progress output, and downloading the
 * packages may be slow.
 */
const BOOTSTRAP_TIMEOUT_MS = 15 * 60_000;

/**
 * Makes sure that a published image is present on the engine, pulling it if necessary, and returns its ID. If no
 * registry is reachable, a Debian base image is instead built from Debian's packages and given the same name, so that
 * Dockerfiles work with or without a registry.
 */
export async function ensureBaseImage(
  docker: Docker,
  image: string,
  log: ProgressLog,
  signal: AbortSignal,
): Promise<string> {
  const present = await imageId(docker, image);
  if (present !== undefined) return present;
  await using _lock = await lockImage(image, log, signal);
  const provided = await imageId(docker, image);
  if (provided !== undefined) return provided;
  const refusals: string[] = [];
  for (const provide of [pull, bootstrap]) {
    try {
      await provide(docker, image, log, signal);
      const id = await imageId(docker, image);
      if (id !== undefined) return id;
    } catch (cause) {
      signal.throwIfAborted();
      refusals.push(reasonOf(cause));
    }
  }
  throw new EnvironmentError(`the image ${image} does not exist here; ${refusals.join('; ')}`, {
    hint: hintFor(image),
  });
}

/**
 * Waits until no other test is pulling or building an image, and keeps the others from doing so until the result is
 * disposed of. Two builds would give the image two IDs, and so every image that is based on it would be built twice too.
 */
export const lockImage = (image: string, log: ProgressLog, signal: AbortSignal): Promise<AsyncDisposable> =>
  takeLock(`image ${image}`, signal, () =>
    log({
      message: 'waiting for image',
      image,
      progress: `waiting for another test to provide the image ${image}`,
    }),
  );

export function hintFor(image: string): string {
  const elsewhere = `copy it from another machine (\`docker save ${image}\` there, \`docker load\` here)`;
  return suiteOf(image) === undefined
    ? `check its name, or ${elsewhere}`
    : `install mmdebstrap so that Labrys can build it (DEBIAN_MIRROR selects a mirror), or ${elsewhere}`;
}

/**
 * Returns the Debian release of an image, such as `bookworm` for `debian:bookworm-slim`, or `undefined` if it is not a
 * Debian image.
 */
export function suiteOf(image: string): string | undefined {
  return /^debian:([a-z]+)(-slim)?$/.exec(image)?.[1];
}

export async function imageId(docker: Docker, image: string): Promise<string | undefined> {
  try {
    return (await docker.getImage(image).inspect()).Id;
  } catch (cause) {
    if ((cause as { statusCode?: number }).statusCode === 404) return undefined;
    throw dockerError(`cannot look for image ${image}`, cause);
  }
}

/** Pulls an image. Fails if there is no progress for {@link PULL_SILENCE_MS}. */
async function pull(docker: Docker, image: string, log: ProgressLog, signal: AbortSignal): Promise<void> {
  log({ message: 'pulling image', image, progress: `pulling the image ${image}` });
  try {
    await followProgress(
      docker,
      (abortSignal) => docker.pull(image, { abortSignal }),
      signal,
      PULL_SILENCE_MS,
    );
  } catch (cause) {
    throw new EnvironmentError(`it cannot be pulled (${reasonOf(cause)})`, { cause });
  }
}

/**
 * Creates a temporary directory for the {@link ROOTFS} script, and returns environment variables that make the script
 * use it.
 */
export async function temporaryFolder(): Promise<AsyncDisposable & { readonly env: NodeJS.ProcessEnv }> {
  const registration = await registerRun({ run: 'labrys-base-image', folders: [] });
  // When mmdebstrap is run without root, it runs as a different user, who must be able to enter the directory.
  await chmod(registration.folder, 0o755);
  return {
    env: { ...process.env, TMPDIR: registration.folder },
    [Symbol.asyncDispose]: () => registration[Symbol.asyncDispose](),
  };
}

async function bootstrap(
  docker: Docker,
  image: string,
  log: ProgressLog,
  signal: AbortSignal,
): Promise<void> {
  const suite = suiteOf(image);
  if (suite === undefined) throw new EnvironmentError('it is not a Debian image, so it cannot be built here');
  log({
    message: 'building base image from Debian’s packages',
    image,
    command: `docker/base/rootfs.sh ${suite}`,
    progress: `building the image ${image} from Debian’s packages, which takes a minute`,
  });
  await using temporary = await temporaryFolder();
  // Run the script in its own process group, so that aborting can terminate all of its children.
  const child = spawn(ROOTFS, [suite], {
    env: temporary.env,
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const stderr: string[] = [];
  createInterface({ input: child.stderr }).on('line', (line) => {
    stderr.push(line);
    log({ message: 'base image', image, line });
  });
  const ended = once(child, 'close') as Promise<[number | null]>;
  ended.catch(() => {}); // This promise is awaited below, unless the import fails first.
  let id = '';
  try {
    await followProgress(
      docker,
      (abortSignal) => docker.importImage(child.stdout, { changes: ['CMD ["bash"]'], abortSignal }),
      signal,
      BOOTSTRAP_TIMEOUT_MS,
      (line) => {
        if (/^sha256:[0-9a-f]{64}$/.test(line)) id = line;
      },
    );
    const [code] = await ended;
    if (code !== 0) throw new EnvironmentError(`docker/base/rootfs.sh exited with ${code}`);
    const [repo = image, tag = 'latest'] = image.split(':');
    await docker.getImage(id).tag({ repo, tag });
  } catch (cause) {
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGTERM');
    // Do not leave behind an image with an incomplete root file system.
    if (id !== '')
      await docker
        .getImage(id)
        .remove()
        .catch(() => {});
    const reason = stderr.at(-1) ?? reasonOf(cause);
    throw new EnvironmentError(`it cannot be built from Debian’s packages (${reason})`, { cause });
  }
}
