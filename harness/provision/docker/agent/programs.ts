import type Docker from 'dockerode';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildNativeProgram, cacheFolder, type NativeProgram } from '../../../agent/native/build.ts';
import { extract } from '../../archive/extract.ts';
import { reasonOf } from '../engine/error.ts';
import type { Log } from '../engine/progress.ts';
import { removeContainer } from '../engine/remove.ts';
import { imageId } from '../image/base-image.ts';
import { ensureImage, type ImageRequest } from '../image/image.ts';

/** The base of the agent's image, and of most built-in systems. */
export const BASE = 'debian:bookworm-slim';
/** Includes installing a compiler in an image. */
const BUILD_MS = 600_000;

/**
 * Compile a program for the engine's machine, and return its path on this one. Uses the compiler of this machine if the
 * architectures match, which takes a second, and otherwise one in an image. If the program is not `needed`, no image is
 * built for it.
 */
export async function programFor(
  docker: Docker,
  program: NativeProgram,
  log: Log,
  needed: boolean,
): Promise<string | undefined> {
  const { Arch: engineArch } = await docker.version();
  const ownArch =
    process.platform === 'linux' ? { x64: 'amd64', arm64: 'arm64' }[process.arch as string] : '';
  if (engineArch === ownArch) {
    try {
      return await buildNativeProgram(program, '-static');
    } catch (cause) {
      log({ message: `cannot compile ${program.name} on this machine`, reason: reasonOf(cause) });
    }
  }
  if (!needed && (await imageId(docker, programImage(program).image)) === undefined) return undefined;
  return await compileInEngine(docker, program, log);
}

/** An image that contains nothing but the program `/name`, compiled while the image is built. */
export const programImage = ({ name }: NativeProgram): ImageRequest => ({
  image: `labrys-${name}`,
  build: {
    context: fileURLToPath(new URL(`../../../agent/native/${name}`, import.meta.url)),
    args: { BASE },
    bases: [BASE],
  },
});

/** Compile a program while building an image, and copy it out of the image, into this user's cache. */
export async function compileInEngine(docker: Docker, program: NativeProgram, log: Log): Promise<string> {
  const source = programImage(program);
  await ensureImage(docker, source, log, AbortSignal.timeout(BUILD_MS));
  const id = (await imageId(docker, source.image)) ?? '';
  const folder = join(cacheFolder(), `${program.name}-${id.replace('sha256:', '').slice(0, 16)}-image`);
  const path = join(folder, program.name);
  if (existsSync(path)) return path;
  const container = await docker.createContainer({ Image: source.image, Cmd: [`/${program.name}`] });
  try {
    const archive = await container.getArchive({ path: `/${program.name}` });
    await extract(archive as AsyncIterable<Uint8Array>, folder, { limits: { bytes: 2 ** 26, files: 1 } });
    return path;
  } finally {
    await removeContainer(docker, container.id);
  }
}
