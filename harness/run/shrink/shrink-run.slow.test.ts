import { expect, test } from 'vitest';
import { scratch } from '../../../test/integration/labrys.ts';
import { prepare } from '../../plan/prepare.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import type { Judged } from '../check-run.ts';
import { runTest } from '../run-test.ts';
import { shrinkRun } from './shrink-run.ts';

async function shrunk(
  system: string,
  options: TestOptions,
  results: string,
  budget?: number,
): Promise<Judged> {
  const { folder = '' } = await runTest(await prepare(system, { runtime: 'sim', ...options }), { results });
  return shrinkRun({ folder, results, budget }, () => {});
}

test('a simulated run is reduced to a few operations, always to the same', async () => {
  using results = scratch();
  const options = { options: { r: 1, w: 1 }, with: { keys: 2 }, clients: 6, time: 1000, rate: 100, seed: 1 };
  const { plan, result } = await shrunk('nwr', options, results.path);
  expect(result.counterexample?.checker).toBe('linearizable');
  expect(plan.phases[0]?.operations?.length).toBeLessThan(5);
  expect((await shrunk('nwr', options, results.path)).plan.reproduce).toBe(plan.reproduce);
});

test('without time for any reduction, the violation is still recorded', async () => {
  using results = scratch();
  const options = { options: { r: 1, w: 1 }, with: { keys: 2 }, clients: 6, time: 1000, rate: 100, seed: 1 };
  expect((await shrunk('nwr', options, results.path, 0)).result.verdict).toBe('violation');
});

test('a violation that only the nodes show is seen while a run is shrunk', async () => {
  using results = scratch();
  const options = { options: { trace: 'yes' }, bug: 'majority-commits', time: 500, clients: 6, seed: 1 };
  const { plan, result } = await shrunk('two-phase-commit', options, results.path);
  expect(result.checks).toContainEqual(
    expect.objectContaining({ checker: 'specification TwoPhase', valid: false }),
  );
  expect(plan.phases[0]?.operations?.length).toBeLessThan(20);
});
