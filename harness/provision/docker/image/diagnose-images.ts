import { execa } from 'execa';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { EnvironmentError } from '../../../errors.ts';
import type { Diagnosis } from '../../../runtime.ts';
import { diagnosis } from '../../try-capabilities.ts';
import type { Engine } from '../engine/engine.ts';
import { reasonOf } from '../engine/error.ts';
import { labelsOf } from '../engine/labels.ts';
import { removeRun } from '../engine/remove.ts';
import { hintFor, imageId, ROOTFS, suiteOf, temporaryFolder } from './base-image.ts';
import { uniqueSuffix } from '../../../support/unique-suffix.ts';

/**
 * The free disk space that is required for images. Each system that ships with Labrys needs 130 to 440 MB, and twice
 * that while it is being built.
 */
const MIN_FREE_GIB = 2;
const REGISTRY_TIMEOUT_MS = 10_000;
const DRY_RUN_TIMEOUT_MS = 90_000;

/**
 * Checks whether images can be built. The base image must be present or obtainable, containers must be able to reach
 * Debian's package repository, and there must be enough disk space.
 */
export async function diagnoseImages(engine: Engine, base: string): Promise<readonly Diagnosis[]> {
  const found = await diagnosis('base image', async () =>
    (await imageId(engine.docker, base)) === undefined
      ? [await howToGet(engine, base)]
      : [`${base} is present`, ...(await tryPackages(engine, base))],
  );
  return found.map((one) => ({ ...one, isOptional: true }));
}

/**
 * Describes how a missing base image will be obtained. Throws if it can be neither pulled from a registry nor built
 * from Debian's packages. This check downloads only index files, not the image or the packages.
 */
async function howToGet({ docker }: Engine, image: string): Promise<string> {
  try {
    await docker.getImage(image).distribution({ abortSignal: AbortSignal.timeout(REGISTRY_TIMEOUT_MS) });
    return `the first run will pull ${image}`;
  } catch (cause) {
    const noPull = `${image} is missing, and cannot be pulled (${reasonOf(cause)})`;
    const [suite, hint] = [suiteOf(image), hintFor(image)];
    if (suite === undefined) throw new EnvironmentError(noPull, { hint });
    await using temporary = await temporaryFolder();
    const options = { env: temporary.env, timeout: DRY_RUN_TIMEOUT_MS, reject: false };
    const { failed, stderr, shortMessage } = await execa(ROOTFS, ['--check', suite], options);
    if (!failed) return `the first run will build ${image} from Debian’s packages`;
    throw new EnvironmentError(
      `${noPull}, or built from Debian’s packages (${errorIn(stderr) || shortMessage})`,
      { hint },
    );
  }
}

/**
 * Returns the first error in apt's output, since later errors are usually consequences of the first. If the output has
 * no error, returns its last line.
 */
const errorIn = (output: string): string =>
  /^E: (.*)/m.exec(output)?.[1] ?? output.trim().split('\n').at(-1) ?? '';

/**
 * A shell script that prints the free disk space and downloads the smallest package index, to test that
 * `apt-get update` will work in images.
 */
const TRY_PACKAGES = `df -Pk / | tail -n 1
uri=$(apt-get update --print-uris | sed -n "s/^'\\([^']*\\)'.*/\\1/p" | head -n 1)
/usr/lib/apt/apt-helper -o Acquire::Retries=0 -o Acquire::http::Timeout=10 download-file "$uri" /tmp/index 2>&1`;

async function tryPackages({ docker }: Engine, image: string): Promise<readonly Diagnosis[]> {
  const [run, stream] = [`packages-${uniqueSuffix()}`, new PassThrough()];
  await using _ = { [Symbol.asyncDispose]: () => removeRun(docker, run) };
  const running = docker.run(image, ['sh', '-c', TRY_PACKAGES], stream, { Labels: labelsOf(run) });
  const [[{ StatusCode }], output] = await Promise.all([running, text(stream)]);
  const gib = Number(output.trim().split(/\s+/)[3]) / 2 ** 20;
  return [
    {
      what: 'packages for images',
      works: StatusCode === 0,
      detail: StatusCode === 0 ? 'a container downloaded Debian’s package index' : errorIn(output),
      hint: `Most images install Debian packages. Check the engine’s network, DNS and proxy until this works: docker run --rm ${image} apt-get update`,
    },
    {
      what: 'disk space for images',
      works: gib >= MIN_FREE_GIB,
      detail: `${gib.toFixed(gib < 10 ? 1 : 0)} GiB on the engine’s disk`,
      hint: `An image may need ${MIN_FREE_GIB} GiB while it is built. To remove unused images, run: docker image prune`,
    },
  ];
}
