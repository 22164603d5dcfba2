import { expect, test } from 'vitest';
import type { Test } from '../../harness/plan/command-line.ts';
import { isTooMany, runSwarms } from './swarms.ts';

test('a swarm that does not pass is reported with its reason and its commands', async () => {
  const options = { runtime: 'sim', nemesis: 'swarm', time: 30_000, seed: 1 } as const;
  const troubled = (trouble: string): Test => ({
    system: `${import.meta.dirname}/../catalog/troubled/system.ts`,
    options: { ...options, workload: 'register', options: { trouble } },
  });
  const swarms = [troubled('none'), troubled('read-errors'), { system: 'no-such-system', options }];
  const alarms = new Map<Test, string | undefined>();
  await runSwarms(swarms, (swarm, alarm) => alarms.set(swarm, alarm));
  expect(swarms.map((swarm) => alarms.get(swarm))).toEqual([
    undefined,
    expect.stringMatching(
      /^undecided: .*expectedErrors.*\n {2}swarm: npx labrys test .*--nemesis swarm .*--seed 1\n {2}test: {2}npx labrys test .*--seed \d+$/,
    ),
    expect.stringMatching(/^could-not-run: .*no-such-system/),
  ]);
});

test('one alarm is allowed for every 200 swarms', () => {
  expect([isTooMany(0, 1), isTooMany(1, 200), isTooMany(2, 400)]).not.toContain(true);
  expect([isTooMany(1, 199), isTooMany(2, 399)]).not.toContain(false);
});
