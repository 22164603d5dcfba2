import type Docker from 'dockerode';
import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { UsageError } from '../../../errors.ts';
import type { ImageBuild, Recipe } from '../../../runtime.ts';
import { imageId, ensureBaseImage, lockImage } from './base-image.ts';
import { readContext } from './build-context.ts';
import { openSession, usesBuildKit } from './buildkit.ts';
import { dockerError, reasonOf } from '../engine/error.ts';
import { INPUTS } from '../engine/labels.ts';
import { followProgress, type ProgressLog } from '../engine/progress.ts';
import { orLocal } from '../../../support/hints.ts';

/** How long a build step may go without output. The limit is generous because a step may have to download packages. */
const SILENCE_MS = 15 * 60_000;
/** Matches the line with which the classic builder, Podman or BuildKit begins a step. BuildKit repeats that line. */
const STEP = /^(\[\d+\/\d+\] )?STEP \d|^\[[^\]]*\d+\/\d+\] [A-Z]{3}/i;

/** The name of a container image, and the instructions for building it if it is not a published image. */
export interface ContainerImageRequest {
  readonly image: string;
  readonly build: ImageBuild | undefined;
}

/**
 * Returns the image that a recipe needs. If the recipe builds an image without naming it, the image is named after the
 * build context's directory.
 */
export function imageOf({ image, build }: Recipe): ContainerImageRequest {
  const name = image ?? (build && `labrys-${basename(build.context).toLowerCase()}`);
  if (name === undefined)
    throw new UsageError('the recipe does not name an image, but nodes in containers need one', {
      hint: `Add \`image\` or \`build\` to the recipe${orLocal()}.`,
    });
  return { image: name, build };
}

/**
 * Makes sure that an image is present on the engine. An image with build instructions is rebuilt if its inputs have
 * changed, and any other image is pulled if it is missing.
 */
export async function ensureImage(
  docker: Docker,
  { image, build }: ContainerImageRequest,
  log: ProgressLog,
  signal: AbortSignal,
): Promise<void> {
  if (build !== undefined) return await ensureBuilt(docker, image, build, log, signal);
  await ensureBaseImage(docker, image, log, signal);
}

async function ensureBuilt(
  docker: Docker,
  image: string,
  build: ImageBuild,
  log: ProgressLog,
  signal: AbortSignal,
): Promise<void> {
  const bases = await Promise.all(
    (build.bases ?? []).map((base) => ensureBaseImage(docker, base, log, signal)),
  );
  const context = readContext(build, bases);
  if ((await inspect(docker, image))?.inputs === context.hash) return;
  await using _lock = await lockImage(image, log, signal);
  const before = await inspect(docker, image);
  if (before?.inputs === context.hash) return;
  log({
    message: before ? 'building image again, because its inputs changed' : 'building image',
    image,
    progress: `building the image ${image} (first run only)`,
  });
  const output: string[] = [];
  try {
    using session = (await usesBuildKit(docker, context.instructions))
      ? await openSession(docker)
      : undefined;
    await followProgress(
      docker,
      async (abortSignal) =>
        // The options are passed as `_query`, so that dockerode does not try to open a session of its own.
        docker.buildImage(Readable.from([await context.archive()]), {
          abortSignal,
          _query: {
            t: image,
            dockerfile: context.dockerfile,
            labels: { [INPUTS]: context.hash },
            buildargs: build.args ?? {},
            forcerm: true,
            ...(session && { version: 2, session: session.id }),
          },
        } as Docker.ImageBuildOptions),
      signal,
      SILENCE_MS,
      (line) => {
        if (STEP.test(line) && output.includes(line)) return;
        output.push(line);
        if (STEP.test(line)) log({ message: 'docker build', image, progress: `  ${line}` });
      },
    );
    // Remove the previous version of the image if Labrys built it, because old versions would otherwise fill the disk.
    if (before?.inputs !== undefined)
      await docker
        .getImage(before.id)
        .remove()
        .catch(() => {});
  } catch (cause) {
    signal.throwIfAborted();
    const lastLines = output.slice(-15).join('\n  ');
    throw dockerError(
      `image ${image} cannot be built from ${basename(build.context)}/${context.dockerfile}`,
      new Error(`${reasonOf(cause)}. Its last output:\n  ${lastLines}`, { cause }),
    );
  }
}

async function inspect(docker: Docker, image: string): Promise<{ id: string; inputs?: string } | undefined> {
  if ((await imageId(docker, image)) === undefined) return undefined;
  const { Id: id, Config } = await docker.getImage(image).inspect();
  const inputs = Config.Labels?.[INPUTS];
  return { id, inputs };
}
