import { existsSync } from 'node:fs';
import { describe } from 'vitest';
import { commandPath, type Runtime } from '../../../harness/index.ts';

/** The name of a product, a function that defines its tests, and optionally a reason to skip them. */
export type Suite = readonly [name: string, tests: (runtime: Runtime) => void, unless?: string];

/**
 * Declares the test suites of the products. They start in the given order, and `maxConcurrency` of them run at a time.
 * The tests within a suite run sequentially. To select one suite, use a filter such as `-t 'etcd on'`.
 *
 * @param unavailable The reason for skipping all suites, or an empty string to run them.
 * @param exhaustive The names of the suites that get the tag `exhaustive`.
 */
export function describeProducts(
  makeRuntime: () => Runtime,
  unavailable: string,
  suites: readonly Suite[],
  exhaustive: readonly string[] = [],
): void {
  for (const [name, tests, missing = ''] of suites) {
    const unless = unavailable || missing;
    const runtime = makeRuntime();
    const tags = exhaustive.includes(name) ? ['exhaustive'] : [];
    describe.skipIf(unless !== '')(`${name} on ${runtime.name}${unless}`, { concurrent: true, tags }, () => {
      describe('its cluster', { concurrent: false }, () => {
        tests(runtime);
      });
    });
  }
}

/** Returns whether a program is on the PATH or, for an absolute path, whether that path exists. */
export const has = (name: string): boolean =>
  name.startsWith('/') ? existsSync(name) : commandPath(name) !== undefined;

/**
 * Returns a suffix for the title of a test that needs the given programs or paths. The suffix lists the missing ones,
 * and is empty if all are present.
 */
export function needs(...names: readonly string[]): string {
  const missing = names.filter((name) => !has(name));
  return missing.length === 0 ? '' : ` (skipped: there is no ${missing.join(', and no ')})`;
}
