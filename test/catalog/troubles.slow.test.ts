import { relative } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { parseOptions } from '../../harness/plan/test-options.ts';
import { runTest } from '../../harness/run/run-test.ts';
import { selectTest } from '../../harness/run/test-system.ts';
import { TROUBLES } from './troubles.ts';

const system = `./${relative(process.cwd(), `${import.meta.dirname}/troubled/system.ts`)}`;

test.for(TROUBLES)('$name is $verdict: $about', { timeout: 120_000 }, async (row) => {
  const given = {
    runtime: 'sim',
    time: '6s',
    rate: 60,
    nodes: 3,
    clients: 6,
    seed: 1,
    ...row.options,
  } as const;
  const swarm = parseOptions({ ...given, options: { trouble: row.name } });
  const printed: string[] = [];
  const { options } = await selectTest({ system, options: swarm }, {}, (line) => void printed.push(line));
  const { result } = await runTest(await prepare(system, options), { needsMap: false });
  expect(result.verdict, result.sentence).toBe(row.verdict);
  expect(result.sentence).toMatch(row.says ?? '');
  expect(result.hasBadNews ?? false).toBe(row.verdict === 'undecided');
  if (given.nemesis !== 'swarm' || row.verdict === 'pass') return;
  // So few tests are undecided that the swarm would pass if they had merely tested too little.
  const undecided = printed.filter((line) => line.startsWith('no verdict'));
  expect(5 * undecided.length).toBeLessThanOrEqual(printed.filter((line) => line.startsWith('no v')).length);
  expect(printed).toContain(`  ${result.reason}`);
});
