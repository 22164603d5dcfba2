/**
 * Pins the tests that each kind of swarm plans. If a commit changes them on purpose, update the file with
 * `npm run test:unit -- test/swarm-plans.slow.test.ts --update`, and mention the change in the changelog.
 */
import { expect, test } from 'vitest';
import { divideRealSwarm, divideSwarm } from '../harness/plan/swarm/divide.ts';
import { prepare } from '../harness/plan/prepare.ts';
import type { TestOptions } from '../harness/plan/test-options.ts';

const TESTS = 30;
const simulated = (seed: number) => divideSwarm({ nemesis: 'swarm', runtime: 'sim', seed }).slice(0, TESTS);
const real = (more: TestOptions) => (seed: number) =>
  divideRealSwarm({ nemesis: 'swarm', runtime: 'local', time: TESTS * 30_000, seed, ...more });
/** The swarm of an application is a single test, so several swarms are pinned. */
const undivided = (seed: number): readonly TestOptions[] =>
  Array.from({ length: 5 }, (_, i) => ({ nemesis: 'swarm', runtime: 'local', seed: 10 * seed + i }));

test('a seed plans the same tests as before', { timeout: 300_000 }, async () => {
  const lines: string[] = [];
  for (const [system, testsOf] of [
    ['raft', simulated],
    ['examples/toykv/system.ts', simulated],
    ['raft', real({})],
    ['postgresql', real({ nodes: 1 })],
    ['harness/adapters/application/testing/system.ts', undivided],
  ] as const)
    for (const options of [1, 2].flatMap(testsOf))
      lines.push((await prepare(system, options, { checkMachine: false })).plan.reproduce);
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('swarm-plans.txt');
});
