import { existsSync } from 'node:fs';
import { describe } from 'vitest';
import { commandPath, type Runtime } from '../../../harness/index.ts';

/** A product's name, its tests, and the reason for skipping them, if there is one. */
export type Suite = readonly [name: string, tests: (runtime: Runtime) => void, unless?: string];

/**
 * Declare the suites. `maxConcurrency` of them run at a time, in this order, and the tests of each one after another.
 * `-t 'etcd on'` selects one.
 *
 * @param unavailable the reason for skipping all of them, or empty
 */
export function describeProducts(
  makeRuntime: () => Runtime,
  unavailable: string,
  suites: readonly Suite[],
): void {
  for (const [name, tests, missing = ''] of suites) {
    const unless = unavailable || missing;
    const runtime = makeRuntime();
    describe.skipIf(unless !== '')(`${name} on ${runtime.name}${unless}`, { concurrent: true }, () => {
      describe('its cluster', { concurrent: false }, () => {
        tests(runtime);
      });
    });
  }
}

/** Whether a program is on the PATH, or an absolute path exists. */
export const has = (name: string): boolean =>
  name.startsWith('/') ? existsSync(name) : commandPath(name) !== undefined;

/** A suffix for the title of tests that need these programs or paths. Empty if none is missing. */
export function needs(...names: readonly string[]): string {
  const missing = names.filter((name) => !has(name));
  return missing.length === 0 ? '' : ` (skipped: there is no ${missing.join(', and no ')})`;
}
