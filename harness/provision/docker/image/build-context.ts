import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';
import { EnvironmentError } from '../../../errors.ts';
import type { ImageBuild } from '../../../runtime.ts';
import { readCopiedFiles } from '../../archive/copied-files.ts';
import { packTar, readTarFile, type TarFile } from '../../archive/tar.ts';

/** The inputs of an image build. */
export interface BuildContext {
  /**
   * Packs the context into a tar archive. This is done on demand, because usually only the hash is needed, and a
   * context may contain large files.
   */
  archive(): Promise<Buffer>;
  /** A hash of all the inputs. If it changes, the image must be rebuilt. */
  readonly hash: string;
  /** The path of the Dockerfile in the context, and its text. */
  readonly dockerfile: string;
  readonly instructions: string;
}

/**
 * Reads the files of an image's build context and computes their hash.
 *
 * @param bases The IDs of the base images, which are included in the hash.
 */
export function readContext(build: ImageBuild, bases: readonly string[]): BuildContext {
  const dockerfile = build.dockerfile ?? 'Dockerfile';
  const files = [...filesIn(build.context), ...readCopiedFiles(build.extra ?? {})].toSorted((a, b) =>
    a.path < b.path ? -1 : 1,
  );
  const instructions = files.find((file) => file.path === dockerfile)?.content.toString();
  if (instructions === undefined)
    throw new EnvironmentError(`there is no ${join(build.context, dockerfile)} to build an image from`);
  const hash = createHash('sha256');
  hash.update(JSON.stringify([dockerfile, Object.entries(build.args ?? {}).toSorted(), bases]));
  for (const { path, mode, content } of files)
    hash.update(JSON.stringify([path, mode, content.length])).update(content);
  return { archive: () => packTar(files), hash: hash.digest('hex').slice(0, 32), dockerfile, instructions };
}

function filesIn(context: string): TarFile[] {
  const entries = readdirSync(context, { recursive: true, withFileTypes: true });
  const paths = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(join(context, '/').length));
  const rules = paths.includes('.dockerignore') ? readFileSync(join(context, '.dockerignore'), 'utf8') : '';
  return applyDockerignore(paths, rules).map((path) => readTarFile(path, join(context, path)));
}

/**
 * Filters paths by the rules of a `.dockerignore` file. A rule applies to a file if it matches the file or one of its
 * parent directories, and the last such rule wins. A rule that starts with `!` keeps the file, and any other rule
 * excludes it.
 */
export function applyDockerignore(paths: readonly string[], dockerignore: string): string[] {
  const rules = dockerignore
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => ({ kept: line.startsWith('!'), glob: line.replace(/^!?\/?/, '').replace(/\/$/, '') }));
  return paths.filter(
    (path) => path === '.dockerignore' || (rules.findLast(({ glob }) => matches(path, glob))?.kept ?? true),
  );
}

function matches(path: string, glob: string): boolean {
  return matchesGlob(path, glob) || matchesGlob(path, `${glob}/**`);
}
