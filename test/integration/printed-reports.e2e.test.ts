import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { runTest } from '../../harness/run/run-test.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 600_000 });

const ELECTION = join(import.meta.dirname, '../../examples/election/system.ts');

/** Runs the test in memory, the way a search for failing seeds does, and returns the results of its checks. */
async function checksOf(bug?: string) {
  const options = {
    runtime: 'sim',
    nemesis: 'power-failure:one',
    time: 5000,
    seed: 1,
    ...(bug && { bug }),
  } as const;
  const prepared = await prepare(ELECTION, options);
  return (await runTest(prepared)).result.checks;
}

test('a correct program keeps the rules across power failures', async () => {
  expect(await checksOf()).toMatchObject([
    { checker: 'unique ids', valid: true },
    { checker: 'printed reports', valid: true },
  ]);
});

test('its reports show a missing sync after a single power failure', async () => {
  const [, reports] = await checksOf('no-sync');
  expect(reports).toMatchObject({ checker: 'printed reports', valid: false });
  expect(reports?.anomalies.map(({ kind }) => kind)).toContain('went back');
});
