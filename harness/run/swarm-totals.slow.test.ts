import { expect, test } from 'vitest';
import { scratch } from '../../test/integration/labrys.ts';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { Run } from './run-test.ts';
import { searchSwarm } from './search.ts';
import { SearchWorker } from './search-worker.ts';
import { testSystem } from './test-system.ts';
import { ThreadPolicy } from './thread-policy.ts';
import { tryOne, type Trial } from './try-one.ts';

test('a swarm that passes reports the totals of its tests, and the faults that never occurred', async () => {
  using folder = scratch();
  const options = { runtime: 'sim', nemesis: 'swarm', time: 23_000, seed: 1, results: folder.path } as const;
  const tests = await Array.fromAsync(searchSwarm({ system: 'raft', options }), ({ run }) => run as Run);
  const { result, plan } = await testSystem({ system: 'raft', options }, { print() {} });

  const operations = tests.reduce((sum, { history }) => sum + history.length, 0);
  // The swarm's first test is part of the tour, a series of tests that together try every kind of fault. The second
  // test runs a scenario, and the totals count each of its `kill` steps as a `kill` fault.
  const [tour, scenario] = tests as [Run, Run];
  const steps = scenario.annotations.filter(({ name, what }) => name === 'step' && what.startsWith('kill '));
  const plain = injectedFaults(recordedFaults(tour.annotations)).filter(({ name }) => name === 'kill');
  const kills = steps.length + plain.length;
  expect(kills).toBeGreaterThan(0);
  expect(plan.swarm).toMatchObject({ tests: 2, undecided: 0, operations, faults: { kill: kills } });
  const [never] = Object.entries(plan.swarm?.faults ?? {}).find(([, count]) => count === 0) ?? [];
  expect(never).toBeDefined();
  expect(result.sentence).toMatch(`2 tests with ${operations.toLocaleString('en-US')} operations`);
  expect(result.sentence).toMatch(new RegExp(`${kills} × kill.*Never injected: .*${never}`));
}, 300_000);

// It is enough to compare the results of individual tests here. The unit tests of `inOrder` show that the rest of a
// swarm's result does not depend on which process runs each test.
test('the tests of a swarm have the same results in a helper, which is given several at once', async () => {
  const tests = [1, 2, 3].map((seed) => ({
    system: 'raft',
    options: { runtime: 'sim', nemesis: 'swarm', time: 8000, seed } as const,
  }));
  // We ignore the name of the run and the duration of its check, which differ between runs.
  const comparable = ({ plan, result, ...tried }: Trial): unknown =>
    JSON.parse(JSON.stringify({ ...tried, reproduce: plan.reproduce, sentence: result.sentence }));
  const threads = new ThreadPolicy();
  await using helper = new SearchWorker();
  const there = Promise.all(tests.map((one) => helper.tryTest(one, threads)));
  const here: Trial[] = [];
  for (const one of tests) here.push((await tryOne(one, threads)).tried);
  expect((await there).map(comparable)).toEqual(here.map(comparable));
}, 300_000);
