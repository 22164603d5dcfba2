/** The part of `npm run platforms` that is short enough for every run of the test suite. */
import { execa } from 'execa';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import { scratch, unless } from '../integration/labrys.ts';
import { checkEngine, type EngineCheck } from './engine-checks.ts';
import { platforms, whyNoSecondSystem } from './engines.ts';

const missing = (await whyNoCompose((await findTestEnvironment()).engine)) ?? whyNoSecondSystem();

const PLATFORMS: readonly [
  name: keyof typeof platforms,
  checks: readonly EngineCheck[],
  ...tags: string[],
][] = [
  ['podman-rootless', ['mounts and refusals', 'workers’ names']],
  ['desktop', ['mounts and refusals', 'BuildKit', '`labrys clean`'], 'exhaustive'],
];

for (const [name, checks, ...tags] of PLATFORMS)
  test
    .skipIf(missing)
    .concurrent(
      unless(missing, `the platform ${name} passes the checks of ${checks.join(', ')}`),
      { tags, timeout: 1_200_000 },
      async () => {
        using results = scratch();
        chmodSync(results.path, 0o777);
        await using place = await platforms[name].open(results.path);
        for (const check of checks)
          await expect(checkEngine(check, place, results.path)).resolves.toBeUndefined();
      },
    );

test.skipIf(missing)(
  unless(missing, 'a directory that only the engine can see keeps its files in a test with disk faults'),
  async () => {
    using results = scratch();
    chmodSync(results.path, 0o777);
    // Labrys runs in a container, in which this path does not exist.
    const settings = join(results.path, 'settings');
    mkdirSync(settings);
    writeFileSync(join(settings, 'file'), 'intact\n');
    const redis = {
      image: 'debian:bookworm-slim',
      command: ['sh', '-c', 'cat /settings/file; exit 1'],
      expose: [6379],
      volumes: [`${settings}:/settings`],
    };
    writeFileSync(join(results.path, 'compose.yml'), JSON.stringify({ services: { redis } }));
    await using place = await platforms.container.open(results.path);
    const [program = '', ...words] = place.enter;
    const line = `node harness/cli/bin.js test ${place.results}/compose.yml --client redis --nemesis power-failure --results ${place.results}`;
    const { stdout } = await execa(program, [...words, ...line.split(' ')], {
      reject: false,
      stdin: 'ignore',
    });
    expect(stdout).toContain('│ intact');
  },
  300_000,
);
