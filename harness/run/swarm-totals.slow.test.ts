import { expect, test } from 'vitest';
import { scratch } from '../../test/integration/labrys.ts';
import { searchSwarm } from './search.ts';
import { testSystem } from './test-system.ts';

test('a swarm that passes reports the totals of its tests, and the faults that never occurred', async () => {
  using folder = scratch();
  const options = { runtime: 'sim', nemesis: 'swarm', time: 30_000, seed: 1, results: folder.path } as const;
  const tests = await Array.fromAsync(searchSwarm({ system: 'raft', options }));
  const { result, plan } = await testSystem({ system: 'raft', options }, { print() {} });

  const operations = tests.reduce((sum, { history }) => sum + history.length, 0);
  const steps = tests.flatMap(({ marks }) => marks.filter(({ name }) => name === 'step'));
  const kills = steps.filter(({ what }) => what.startsWith('kill ')).length;
  expect(kills).toBeGreaterThan(0);
  expect(plan.swarm).toMatchObject({
    tests: 2,
    undecided: 0,
    operations,
    faults: { kill: kills, throttle: 0 },
  });
  expect(result.sentence).toMatch(`2 tests with ${operations.toLocaleString('en-US')} operations`);
  expect(result.sentence).toMatch(new RegExp(`${kills} × kill.*Never occurred: .*throttle`));
}, 300_000);
