import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { bugCatalogs, pageFile, type FoundCatalog } from './bug-catalogs.ts';
import { seededBugsPage } from './page.ts';
import { optionsOf, type TrialResult } from './trials.ts';

const reproduction = { workload: 'set', shows: ['lost'] };
const catalogOf = (protocol: string, ...bugs: readonly string[]): FoundCatalog => ({
  protocol,
  isProduct: false,
  catalog: { bugs: Object.fromEntries(bugs.map((bug) => [bug, reproduction])), clean: [] },
});
const result = (protocol: string, what: string, found: number): TrialResult => ({
  protocol,
  role: what === 'correct' ? 'clean' : 'bug',
  what,
  options: '-w set --seed 1',
  runs: 3,
  found,
  kinds: found > 0 ? ['lost'] : [],
  medianSeconds: 1,
  asExpected: true,
  versions: ['7.0'],
});

test('a row is replaced, added or removed, and the others remain', () => {
  const catalogs = [catalogOf('raft', 'a', 'ab', 'b'), catalogOf('zab', 'a')];
  const [a, ab, ofZab] = [result('raft', 'a', 3), result('raft', 'ab', 3), result('zab', 'a', 3)];
  const page = seededBugsPage(catalogs, [a, ab, ofZab], '');
  expect(page).toContain('\n| zab | `a` | 3/3 | lost | `-w set --seed 1` |\n');
  const [worse, b] = [result('raft', 'a', 1), result('raft', 'b', 2)];
  expect(seededBugsPage(catalogs, [worse, b], page)).toBe(
    seededBugsPage(catalogs, [worse, ab, b, ofZab], ''),
  );
  expect(seededBugsPage(catalogs.slice(1), [], page)).toBe(seededBugsPage(catalogs, [ofZab], ''));
});

test('the trials of a correct system share one row, which names the tested versions', () => {
  const trials = [result('redis', 'correct', 0), result('redis', 'correct', 1)];
  expect(seededBugsPage([catalogOf('redis')], trials, '')).toContain(
    '| redis | correct | 1/6 |  | version 7.0 |',
  );
});

test('the page is as `npm run calibrate` writes it, and has the options of each bug of a protocol', async () => {
  const [catalogs, page] = [await bugCatalogs(), readFileSync(pageFile, 'utf8')];
  expect(seededBugsPage(catalogs, [], page)).toBe(page);
  for (const { protocol, catalog } of catalogs)
    for (const [bug, trial] of Object.entries(catalog.bugs)) {
      const row = page.split('\n').find((line) => line.startsWith(`| ${protocol} | \`${bug}\` |`));
      expect(row).toContain(`| \`${optionsOf(trial, Number(/--seed (\d+)/.exec(row ?? '')?.[1]))}\` |`);
    }
});
