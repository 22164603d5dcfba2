import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { divideSwarm } from '../../plan/swarm/divide.ts';
import { prepare } from '../../plan/prepare.ts';
import { programs } from '../../plan/swarm/kinds.ts';
import { roleOf } from '../../plan/swarm/role.ts';
import type { TestOptions } from '../../plan/test-options.ts';
import { withReusedThreads } from '../../run/thread-policy.ts';
import { runTest, type Run } from '../../run/run-test.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 900_000 });

const system = join(import.meta.dirname, 'testing/store-system.ts');

const testsOf = (bug?: string): readonly TestOptions[] =>
  divideSwarm({ runtime: 'sim', nemesis: 'swarm', seed: 1, bug });

/**
 * Runs the tests until one finds a violation. We do not rerun any test in fresh threads, because those reruns would
 * account for most of the running time.
 */
async function runAll(tests: readonly TestOptions[]): Promise<readonly Run[]> {
  const runs: Run[] = [];
  for (const options of tests) {
    const prepared = await prepare(system, options);
    runs.push(await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) }));
    if (runs.at(-1)?.result.verdict === 'violation') break;
  }
  return runs;
}

test(
  'a correct server passes, although scenarios cut its power and break its disk',
  { tags: 'exhaustive' },
  async () => {
    const scenarios = testsOf().filter(
      ({ seed = 0, position }) => roleOf(programs, seed, position).faults === 'scenario',
    );
    const runs = await runAll(scenarios.slice(0, 10));
    expect(runs.map(({ result }) => result.verdict)).not.toContain('violation');
    const steps = runs.flatMap(({ annotations }) => annotations.filter(({ name }) => name === 'step'));
    expect([...new Set(steps.map(({ what }) => what.split(' ')[0]))]).toEqual(
      expect.arrayContaining(['kill', 'power-failure', 'torn-writes', 'lost-names', 'disk-error']),
    );
  },
);

test('the tour of a swarm has time to attempt every kind of fault, and most of its planned faults', async () => {
  const toykv = join(import.meta.dirname, '../../../examples/toykv/system.ts');
  const tour = testsOf().filter((_, number) => programs.opening[number] === 'tour');
  const [supported, injected] = [new Set<string>(), new Set<unknown>()];
  for (const options of tour) {
    const prepared = await prepare(toykv, options);
    const run = await runTest(prepared, { needsMap: false, environment: withReusedThreads(prepared) });
    for (const kind of prepared.faultKinds ?? []) supported.add(kind);
    const attempted = run.annotations.flatMap((one) =>
      one.name === 'fault' || one.name === 'skipped' ? [one.details?.fault] : [],
    );
    for (const kind of attempted) injected.add(kind);
    expect(attempted.length / run.plan.faults.length).toBeGreaterThan(0.75);
  }
  expect(supported.size).toBeGreaterThan(15);
  expect([...supported.difference(injected)]).toEqual([]);
});

// Each of these bugs needs a fault at a different moment.
test.each(['no-sync-at-start', 'ignores-log-error', 'keeps-torn-end', 'ignores-sync-error', 'replays-twice'])(
  'a swarm finds the bug %s',
  async (bug) => expect((await runAll(testsOf(bug).slice(0, 70))).at(-1)?.result.verdict).toBe('violation'),
);

test.each([
  ['recovery-drill', 'reads-before-sync', 1],
  ['compaction-drill', 'no-folder-sync', 2],
])('the first %s of a swarm finds the bug %s', async (drill, bug, index) => {
  const [run] = await runAll(testsOf(bug).slice(index, index + 1));
  expect([run?.plan.faults[0]?.fault, run?.result.verdict]).toEqual([drill, 'violation']);
});
