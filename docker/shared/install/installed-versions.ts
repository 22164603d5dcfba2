/** Locates and installs the versions that `--option version` selects for local nodes. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';

/** The value of the `version` option when the test does not request a specific version. */
export const AUTO = 'auto';

const prefixOf = (product: string, version: string): string =>
  resolve(
    process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
    'labrys/conda',
    `${product}-${version}`,
  );

/**
 * Returns the command that installs a version of a product in the user's cache directory, or undefined if that version
 * is already installed.
 *
 * @param debian the Debian package to unpack, and the suite that has it. By default, the package comes from conda-forge.
 */
export function installCommand(
  product: string,
  version: string,
  debian?: { readonly package: string; readonly suite: string },
): readonly string[] | undefined {
  const prefix = prefixOf(product, version);
  if (existsSync(join(prefix, '.complete'))) return undefined;
  const source = debian ? [debian.package, version, debian.suite] : [product, version];
  return ['bash', join(import.meta.dirname, 'conda-forge/install.sh'), prefix, ...source];
}

/** Returns the environment variables that make a local node run a version that {@link installCommand} has installed. */
export const envOfInstalled = (product: string, version: string): Readonly<Record<string, string>> => ({
  PATH: [join(prefixOf(product, version), 'bin'), process.env['PATH']].join(delimiter),
});
