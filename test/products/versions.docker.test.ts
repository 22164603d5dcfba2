/**
 * Starts every version that an included system offers, in containers. Building the images is slow, so CI leaves this out.
 * Run it with `npx vitest run --project docker test/products/versions`, and add `-t NAME` for a single system.
 */
import { globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { System } from 'labrys';
import { findTestEnvironment } from '../../harness/provision/docker/testing/test-environment.ts';
import type { Result } from '../../harness/record/result.ts';
import { labrys, scratch } from '../integration/labrys.ts';
import { AUTO } from '../../docker/shared/install/installed-versions.ts';

const products = join(import.meta.dirname, '../../docker/products');
const { engine, unless } = await findTestEnvironment();

/** These systems accept any version from conda-forge, so their options do not list the further versions from Debian. */
const FROM_DEBIAN: Readonly<Record<string, readonly string[]>> = {
  etcd: ['3.5.16', '3.5.30'],
  postgresql: ['17', '18'],
  redis: ['8.0.2', '8.0.6'],
};

/** Returns the versions that a system lists. If it accepts any version from conda-forge, that includes its default. */
async function versionsOf(path: string): Promise<readonly (readonly [system: string, version: string])[]> {
  const { default: system } = (await import(join(products, path))) as { default: System };
  const [name, option] = [dirname(path), system.options?.['version']];
  if (option === undefined) return [];
  const versions = option.choices?.filter((one) => one !== AUTO) ?? [AUTO, ...(FROM_DEBIAN[name] ?? [])];
  return versions.map((version) => [name, version]);
}

const versions = await Promise.all(globSync('*/system.ts', { cwd: products }).toSorted().map(versionsOf));

describe.skipIf(!engine)(`every offered version${unless}`, () => {
  test.for(versions.flat())(
    '%s %s starts and serves clients',
    { tags: 'exhaustive', timeout: 1_800_000 },
    async ([system, version]) => {
      using results = scratch();
      const options = [
        '--runtime',
        'docker',
        '--option',
        `version=${version}`,
        '--time',
        '3s',
        '--rate',
        '20',
      ];
      const { stdout, stderr } = await labrys(
        'test',
        system,
        ...options,
        '--json',
        '--results',
        results.path,
      );
      const { verdict, sentence, metrics } = JSON.parse(stdout) as Result;
      expect(verdict, `${sentence}\n${stderr}`).not.toBe('could-not-run');
      expect(metrics.ok, sentence).toBeGreaterThan(0);
    },
  );
});
