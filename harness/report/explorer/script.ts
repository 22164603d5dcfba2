/**
 * Provides the explorer's script when Labrys runs from a clone of the repository. In the published package,
 * `scripts/build.ts` replaces this module with one that contains the finished script.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sha256 } from '../../support/sha256.ts';
import { uniqueSuffix } from '../../support/unique-suffix.ts';
import type { Bundle } from './build.ts';

const CACHE = join(import.meta.dirname, '../../../node_modules/.cache/explorer.json');

let script: string | undefined;

/** Returns the explorer's script, which is bundled from the sources in `page/`. */
export const explorerScript = (): string => (script ??= cachedScript(CACHE));

/**
 * Bundles the script, unless the file `cache` already holds a bundle built from the same sources. It is safe for
 * several processes to call this function at once.
 */
export function cachedScript(cache: string): string {
  try {
    const { bundle, digest } = JSON.parse(readFileSync(cache, 'utf8')) as { bundle: Bundle; digest: string };
    if (digest === digestOf(bundle)) return bundle.script;
  } catch {
    // There is no cache yet, or one of the source files that it lists no longer exists.
  }
  // Run the bundler in a child process, because Rolldown is asynchronous but pages are rendered synchronously.
  const built = execFileSync(process.execPath, [join(import.meta.dirname, 'build.ts')], { encoding: 'utf8' });
  const bundle = JSON.parse(built) as Bundle;
  try {
    const part = `${cache}.${uniqueSuffix()}`;
    mkdirSync(dirname(cache), { recursive: true });
    writeFileSync(part, JSON.stringify({ bundle, digest: digestOf(bundle) }));
    renameSync(part, cache);
  } catch {
    // The working tree may be read-only, in which case each process bundles the script itself.
  }
  return bundle.script;
}

/**
 * Hashes the sources of a bundle. The hash includes the path of this directory, because a cache that was copied from
 * another checkout of Labrys would list that checkout's sources.
 */
const digestOf = ({ sources }: Bundle): string =>
  sha256([import.meta.dirname, ...sources.map((path) => readFileSync(path, 'utf8'))].join('\0'));
