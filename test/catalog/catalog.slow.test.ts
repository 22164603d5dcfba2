import { expect, test } from 'vitest';
import { loadWorkload, namesOfWorkloads } from '../../harness/plan/plugins.ts';
import { cellsOf, cellsOfOtherModels, disagreementOf, titleOf, type Cell } from './cells.ts';
import { ROWS } from './expectations.ts';
import { isGap } from './gaps.ts';

/**
 * The first seed to try. Set LABRYS_CATALOG_SEED to a different value to verify that no result in the catalog depends
 * on particular seeds.
 */
const FIRST_SEED = Number(process.env['LABRYS_CATALOG_SEED'] ?? 1);

const workloads = await Promise.all(namesOfWorkloads().map((name) => loadWorkload(name)));
const groups = [
  ...ROWS.map((row) => [titleOf(row), cellsOf(row)] as const),
  ...workloads.map(
    (workload) => [`the other models of ${workload.name}`, cellsOfOtherModels(workload)] as const,
  ),
].filter(([, cells]) => cells.length > 0);

test.for(groups)('every cell has its expected result: %s', async ([, cells]) => {
  const problems: string[] = [];
  for (const cell of cells) problems.push(...(await problemsOf(cell)));
  expect(problems).toEqual([]);
});

async function problemsOf(cell: Cell): Promise<string[]> {
  const run = await disagreementOf(cell, FIRST_SEED);
  if (isGap(titleOf(cell.row), cell.name))
    return run ? [] : [`${cell.name}: this is no gap any more; remove it from gaps.ts.`];
  if (run === undefined) return [];
  const { result, plan } = run;
  return [
    `${cell.name}: the expected result is “${cell.expected}”, but the verdict is ${result.verdict}. ${result.sentence}\n${plan.reproduce}`,
  ];
}
