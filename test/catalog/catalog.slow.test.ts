import { expect, test } from 'vitest';
import { cellsOf, disagreementOf, titleOf } from './cells.ts';
import { ROWS } from './expectations.ts';
import { isGap } from './gaps.ts';

/** Another value shows that no cell depends on its seeds. */
const FIRST_SEED = Number(process.env['LABRYS_CATALOG_SEED'] ?? 1);

test.for(ROWS.map((row) => [titleOf(row), row] as const))(
  'every cell has its expected result: %s',
  { timeout: 300_000 },
  async ([title, row]) => {
    const problems: string[] = [];
    for (const cell of cellsOf(row)) {
      const run = await disagreementOf(cell, FIRST_SEED);
      if (isGap(title, cell.name)) {
        if (run === undefined)
          problems.push(`${cell.name}: this is no gap any more; remove it from gaps.ts.`);
      } else if (run) {
        const { result, plan } = run;
        problems.push(
          `${cell.name}: the expected result is “${cell.expected}”, but the verdict is ${result.verdict}. ${result.sentence}\n${plan.reproduce}`,
        );
      }
    }
    expect(problems).toEqual([]);
  },
);
