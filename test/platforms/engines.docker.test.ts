/** The part of `npm run platforms` that is short enough for every run of the test suite. */
import { chmodSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import { scratch, unless } from '../integration/labrys.ts';
import { checkEngine, type EngineCheck } from './engine-checks.ts';
import { platforms, whyNoSecondSystem } from './engines.ts';

const missing = (await whyNoCompose((await findTestEnvironment()).engine)) ?? whyNoSecondSystem();

test.skipIf(missing).concurrent.each<[keyof typeof platforms, readonly EngineCheck[]]>([
  ['podman-rootless', ['mounts and refusals', 'workers’ names']],
  ['desktop', ['mounts and refusals', 'BuildKit', '`labrys clean`']],
])(
  unless(missing, 'the platform %s passes the checks %j'),
  async (name, checks) => {
    using results = scratch();
    chmodSync(results.path, 0o777);
    await using place = await platforms[name].open(results.path);
    for (const check of checks)
      await expect(checkEngine(check, place, results.path)).resolves.toBeUndefined();
  },
  1_200_000,
);
