import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { parseTest } from '../../plan/command-line.ts';
import { parseOptions, type GivenOptions } from '../../plan/test-options.ts';
import { regressionTest } from './regression-test.ts';

/** Executes the printed test, and returns the system and the options of each run that it asks for. */
async function runsOf(words: readonly string[], failures: number): Promise<unknown[]> {
  const runs: unknown[] = [];
  const calls: Promise<void>[] = [];
  runInNewContext(regressionTest(parseTest(words), { runs: 5, failures }).slice(2).join('\n'), {
    test: {
      for: (seeds: number[]) => (_: string, body: (seed: number) => Promise<void>) =>
        calls.push(...seeds.map(body)),
    },
    runTest: (system: string, options: GivenOptions) =>
      runs.push({ system, options: parseOptions(structuredClone(options)) }),
    expect: () => ({ toPass() {} }),
  });
  await Promise.all(calls);
  return runs;
}

test('the printed test repeats the same options with new seeds, and more often for a rare violation', async () => {
  const words = [
    "it's/system.ts",
    ...'--nemesis kill:@db --time 1500ms --rate 30 --option a=`b` --model causal --seed'.split(' '),
  ];
  expect(await runsOf([...words, '7'], 5)).toEqual(
    ['7', '8', '9'].map((seed) => parseTest([...words, seed])),
  );
  expect(await runsOf([...words, '7'], 1)).toHaveLength(14);
});

test('a test that selects faults by their numbers keeps its seed', async () => {
  const words = 'raft --nemesis kill --only-faults 2-4 --seed 7'.split(' ');
  expect(await runsOf(words, 5)).toEqual([1, 2, 3].map(() => parseTest(words)));
});
