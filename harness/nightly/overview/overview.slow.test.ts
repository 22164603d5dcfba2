import { cp, mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { textOf } from '../../report/testing/parse.ts';
import { sampleNames, sampleRuns, writeRun, type SampleName } from '../../report/testing/runs.ts';
import { bySeverity } from '../../report/headline.ts';
import { addToTrend, trendLine } from '../../report/trend/trend.ts';
import { madeNights } from '../testing/nights.ts';
import { renderResults } from './overview.ts';

test('runs are listed by day, and those of a day with failures first; other files are skipped', async () => {
  await using results = await mkdtempDisposable(join(tmpdir(), 'labrys-results-'));
  for (const name of sampleNames) {
    await using run = await writeRun(sampleRuns[name]());
    await cp(run.path, join(results.path, name), { recursive: true });
  }
  await mkdir(join(results.path, 'half'));
  await writeFile(join(results.path, 'half', 'plan.json'), '{"format":"labrys/pl');
  await writeFile(join(results.path, 'README.md'), 'what is what');

  const page = await readFile(await renderResults(results.path), 'utf8');
  expect(textOf(page)).toContain('new violations');
  const runs = page.slice(page.indexOf('id="runs"'));
  const links = [...runs.matchAll(/href="(\.\/[^"]+)"/g)].map(([, link]) => link);
  expect(links.toSorted()).toEqual(sampleNames.map((name) => `./${name}/index.html`).toSorted());
  const order = links.map((link) => {
    const { plan, result } = sampleRuns[link?.split('/')[1] as SampleName]();
    return { day: trendLine(plan, result).night, rank: bySeverity.indexOf(result.verdict) };
  });
  expect(new Set(order.map(({ rank }) => rank)).size).toBe(4);
  expect(order).toEqual(order.toSorted((a, b) => b.day.localeCompare(a.day) || a.rank - b.rank));
  expect(textOf(page)).toContain(sampleRuns.staleRead().result.sentence.slice(0, 60));
  expect(page.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  expect(page).not.toContain('<img src=x');
});

test('every square leads to a report or to a row, and a seeded bug that was found is not listed as a failure', async () => {
  await using results = await mkdtempDisposable(join(tmpdir(), 'labrys-results-'));
  // We create more runs than the page would list by default.
  const lines = madeNights(30, 40);
  addToTrend(results.path, ...lines);
  const kept = lines[1]?.run as string;
  const last = lines.at(-1)?.run as string;
  await using run = await writeRun(sampleRuns.pass());
  for (const name of [kept, last]) await cp(run.path, join(results.path, name), { recursive: true });

  const page = await readFile(await renderResults(results.path), 'utf8');
  const squares = [...page.matchAll(/<a href="([^"]+)" title="2026-\d\d-\d\d 02:00 UTC: /g)];
  const rows = new Map(
    [...page.matchAll(/<tr id="([^"]+)"[^>]*data-verdict="([^"]+)"/g)].map(([, id, verdict]) => [
      `#${id}`,
      verdict,
    ]),
  );
  expect(squares).toHaveLength(28 * 40);
  expect(squares.map(([, href = '']) => href).filter((href) => !rows.has(href))).toEqual([
    `./${last}/index.html`,
  ]);
  expect(page).toContain(`<a href="./${kept}/index.html">`);
  expect([...rows.values()].slice(0, 3)).toEqual(['violation', 'seeded bug found', 'passed']);
});

test('a directory without runs has a page', async () => {
  await using results = await mkdtempDisposable(join(tmpdir(), 'labrys-results-'));
  expect(textOf(await readFile(await renderResults(results.path), 'utf8'))).toContain('No runs yet');
});
