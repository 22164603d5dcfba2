/** The explorer's script in a clone. In the package, `scripts/build.ts` replaces this module by one that contains the script. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sha256 } from '../../support/sha256.ts';
import type { Bundle } from './build.ts';

const CACHE = join(import.meta.dirname, '../../../node_modules/.cache/explorer.json');

let script: string | undefined;

/** The script of the explorer, bundled from `page/`. */
export const explorerScript = (): string => (script ??= cachedScript(CACHE));

/** Bundles the script, unless the file `cache` has one of the same sources. Any number of processes may do so at once. */
export function cachedScript(cache: string): string {
  try {
    const { bundle, digest } = JSON.parse(readFileSync(cache, 'utf8')) as { bundle: Bundle; digest: string };
    if (digest === digestOf(bundle)) return bundle.script;
  } catch {
    // There is no cache yet, or one of its sources is gone.
  }
  // Rolldown is asynchronous, and pages are not.
  const built = execFileSync(process.execPath, [join(import.meta.dirname, 'build.ts')], { encoding: 'utf8' });
  const bundle = JSON.parse(built) as Bundle;
  try {
    const part = `${cache}.${randomUUID()}`;
    mkdirSync(dirname(cache), { recursive: true });
    writeFileSync(part, JSON.stringify({ bundle, digest: digestOf(bundle) }));
    renameSync(part, cache);
  } catch {
    // In a read-only clone, each process bundles the script.
  }
  return bundle.script;
}

/** It includes this folder's path, because a copied cache lists the sources of another clone. */
const digestOf = ({ sources }: Bundle): string =>
  sha256([import.meta.dirname, ...sources.map((path) => readFileSync(path, 'utf8'))].join('\0'));
