import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { parseOptions } from '../../harness/plan/test-options.ts';
import { runTest } from '../../harness/run/run-test.ts';
import { selectTest } from '../../harness/run/test-system.ts';
import { TROUBLES, type Trouble } from './troubles.ts';

const fileOf = (name: string): string =>
  `./${relative(process.cwd(), `${import.meta.dirname}/troubled/${name}.ts`)}`;
const system = fileOf('system');
const MAX_SEEDS = 20;

/**
 * Returns the options of the test that decides a row. For a swarm that must not pass, this is taken from the first swarm
 * that has a single undecided test, because such a swarm would pass if that test had merely tested too little.
 */
async function optionsOf({ name, options, verdict }: Trouble) {
  const usual = { runtime: 'sim', time: '6s', rate: 60, nodes: 3, clients: 6 } as const;
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    const parsed = parseOptions({ ...usual, ...options, seed, options: { trouble: name } });
    const printed: string[] = [];
    const selected = await selectTest(
      { system, options: parsed },
      {},
      { print: (line) => void printed.push(line) },
    );
    if (options.nemesis !== 'swarm' || verdict === 'pass') return selected.options;
    const reasons = printed.filter((_, i) => printed[i - 1]?.startsWith('no verdict'));
    if (reasons.length === 1 && !reasons[0]?.includes('not enough evidence')) return selected.options;
  }
  return expect.unreachable('no swarm had a single test with the trouble');
}

test.for(TROUBLES)('$name is $verdict: $about', async (row) => {
  const { result } = await runTest(await prepare(fileOf(row.file ?? 'system'), await optionsOf(row)), {
    needsMap: false,
  });
  expect(result.verdict, result.sentence).toBe(row.verdict);
  expect(result.sentence).toMatch(row.says ?? '');
  expect(result.hasBadNews ?? false).toBe(row.verdict === 'undecided');
});

/** Only its words reveal an error about damaged data. */
const isAboutDamage = ({ name }: Trouble): boolean => /checksums|damage/.test(name);

test.for(TROUBLES.filter((row) => row.verdict !== 'pass' && !row.file && !isAboutDamage(row)))(
  '$name does not pass if all messages are random letters',
  async (row) => {
    const { result } = await runTest(await prepare(fileOf('scrambled'), await optionsOf(row)), {
      needsMap: false,
    });
    expect(result.verdict, result.sentence).toBe(row.verdict);
  },
);
