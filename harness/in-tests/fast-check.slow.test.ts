import { readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { simulation, type Scenario } from './fast-check.ts';
import { runDetails } from './testing/run-details.ts';
import './vitest.ts'; // oxlint-disable-line import/no-unassigned-import

const results = join(tmpdir(), `labrys-property-${process.pid}`);
afterAll(() => rmSync(results, { recursive: true, force: true }));
const example = new URL('../kit/example/system.ts', import.meta.url);
const options = { with: { keys: 1, delete: 0 }, operations: 100, faults: 2, results } as const;

test('a violation shrinks to a few operations, and has a report', async () => {
  const { scenarios, run } = await simulation('raft', {
    ...options,
    nemesis: 'partition:leader',
    bug: 'stale-read',
  });
  const { counterexample, errorInstance } = await runDetails(
    fc.property(scenarios, async (scenario) => {
      expect(await run(scenario)).toBeLinearizable();
    }),
    // To save time, we go straight to the first scenario that fails with this seed.
    { seed: 4, path: '5' },
  );
  const [scenario] = counterexample as [Scenario];
  expect(scenario.operations.map(({ f }) => f)).toEqual(['write', 'read']);
  expect(scenario.faults[0]).toMatchObject({ fault: 'partition', variant: 'leader' });
  const { message } = errorInstance as Error;
  expect(message).toMatch(/Client \d+ read x0 at .* although client \d+’s write of \d+ had completed/);
  const [, report = ''] = /report +(\S+)/.exec(message) ?? [];
  expect(readFileSync(report, 'utf8')).toContain('<html');
});

test('a correct system passes, also if the operations end before the last fault is healed', async () => {
  const { scenarios, run } = await simulation(example, { ...options, nemesis: 'partition,kill' });
  await fc.assert(
    fc.property(scenarios, async (scenario) => {
      expect(await run(scenario)).toPass();
    }),
    { numRuns: 20 },
  );
});
