import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { namesOfWorkloads } from '../../harness/plan/plugins.ts';
import { cellsOf, titleOf } from './cells.ts';
import { ROWS, WITHOUT_ROWS } from './expectations.ts';
import { GAPS } from './gaps.ts';
import { catalogPage } from './page.ts';

test('every workload has rows in test/catalog/expectations.ts, or a reason in WITHOUT_ROWS', () => {
  const listed = [...new Set(ROWS.map(({ workload }) => workload)), ...Object.keys(WITHOUT_ROWS)];
  expect(listed.toSorted()).toEqual(namesOfWorkloads().toSorted());
});

test('every known gap names a cell of the catalog', () => {
  const all = ROWS.flatMap((row) => cellsOf(row).map(({ name }) => `${titleOf(row)}: ${name}`));
  const named = GAPS.flatMap(({ rows, cells }) =>
    rows.flatMap((row) => cells.map((cell) => `${row}: ${cell}`)),
  );
  expect(named.filter((cell) => !all.includes(cell))).toEqual([]);
});

test('the page of the catalog is up to date; `npm run docs` writes it', () => {
  const file = new URL('../../docs/results/catalog.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(catalogPage());
});
