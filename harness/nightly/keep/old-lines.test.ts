import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { madeNights } from '../testing/nights.ts';
import { campaignOf, ranLast } from '../campaign/campaign.ts';
import { moveOldLines, oldRuns } from './old-lines.ts';
import { regressionOf } from '../../report/trend/regression.ts';
import { sentenceOf } from '../reports/sentences.ts';
import {
  addToTrend,
  moveFromTrend,
  OLD_TREND,
  readTrend,
  TREND,
  type TrendLine,
} from '../../report/trend/trend.ts';

const [, base] = madeNights(1, 2) as [TrendLine, TrendLine];

/**
 * Generates the nightly results of a test, as a list of stretches of consecutive nights. Within a stretch, every night
 * has the same verdicts. A stretch without verdicts means that the test did not run. Different tests use the same
 * signatures for their violations.
 */
const stretches = fc.array(
  fc.record({
    nights: fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 35 })),
    verdicts: fc.array(fc.constantFrom('pass', 'violation', 'undecided'), { maxLength: 2 }),
    repeatsSeed: fc.boolean(),
  }),
  { minLength: 1, maxLength: 5 },
);
const tests = fc.array(fc.record({ stretches, kind: fc.constantFrom('plain', 'seeded', 'known') }), {
  minLength: 1,
  maxLength: 3,
});

test('a nightly run has the same reports as if no earlier one had moved old lines', async () => {
  await fc.assert(
    fc.property(tests, (drawn) => {
      const nightOf = (ago: number): string => `2026-01-01T00-00-${999 - ago}`;
      const lines = drawn
        .flatMap(({ stretches: ofTest, kind }, number) =>
          ofTest
            .flatMap((stretch) => Array.from({ length: stretch.nights }, () => stretch))
            .flatMap(({ verdicts, repeatsSeed }, ago) =>
              verdicts.map((verdict, seed): TrendLine => ({
                ...base,
                verdict,
                seed: repeatsSeed ? 0 : 1 + 2 * ago + seed,
                night: nightOf(ago),
                run: `r${number}-${ago}-${seed}`,
                test: `npx labrys test './ü (${number}) "x".ts'`,
                signatures: verdict === 'violation' ? [`${kind}/é${number % 2}/lost`] : [],
                ...(kind === 'seeded' && { bug: 'one' }),
              })),
            ),
        )
        .toSorted((a, b) => a.night.localeCompare(b.night));
      fc.pre(lines.length > 0);
      let kept: readonly TrendLine[] = [];
      for (const ofNight of Map.groupBy(lines, ({ night }) => night).values()) {
        const old = oldRuns(kept, new Set(), 2);
        kept = [...kept.filter(({ run }) => !old.has(run)), ...ofNight];
      }
      const known = [0, 1, 2].map((i) => ({ signature: `known/é${i}/`, reason: 'so', until: '2099-01-01' }));
      const reports = (trend: readonly TrendLine[]): unknown => {
        const night = lines.at(-1)?.night as string;
        const campaign = campaignOf(trend, {
          format: 'labrys/night@1',
          night,
          tests: [],
          known,
        });
        const changed = ranLast(campaign).map((one) => [one.test, one.change, sentenceOf(one, campaign)]);
        const origins = trend.slice(-2).map((line) => regressionOf(trend, line));
        return [campaign.nights.slice(-28), campaign.known, campaign.states, changed, origins];
      };
      expect(reports(kept)).toEqual(reports(lines));
    }),
    { numRuns: Number(process.env['FC_RUNS'] ?? 100) },
  );
});

const folder = () => mkdtempDisposableSync(join(tmpdir(), 'labrys-trend-'));
const rows = (...path: string[]): string[] =>
  readFileSync(join(...path), 'utf8')
    .trim()
    .split('\n');

test('of a test that always passes, the first run, runs with a directory and the last nightly runs stay; no line is lost', () => {
  using results = folder();
  const lines = madeNights(60, 40);
  const passing = lines.filter((_, i) => i % 40 === 9).map(({ run }) => run);
  writeFileSync(join(results.path, TREND), '\n{"form');
  writeFileSync(join(results.path, passing[5] as string), '');
  addToTrend(results.path, ...lines);
  const before = rows(results.path, TREND);
  moveOldLines(results.path);
  const problems: string[] = [];
  const kept = readTrend(results.path, (problem) => problems.push(problem)).map(({ run }) => run);
  expect(kept.filter((run) => passing.includes(run))).toEqual([
    passing[0],
    passing[5],
    ...passing.slice(-28),
  ]);
  expect(problems).toEqual([expect.stringContaining('line 2 was ignored: ')]);
  expect([TREND, OLD_TREND].flatMap((file) => rows(results.path, file)).toSorted()).toEqual(
    before.toSorted(),
  );
});

test('a line that is added while old ones are moved stays, also if another process moves them at the same time', () => {
  const lines = madeNights(1, 203);
  const first = (count: number) => new Set(lines.slice(0, count).map(({ run }) => run));
  for (const movedByOther of [0, 200]) {
    using results = folder();
    addToTrend(results.path, ...lines.slice(0, -1));
    moveFromTrend(results.path, () => {
      moveFromTrend(results.path, () => first(movedByOther));
      addToTrend(results.path, ...lines.slice(-1));
      return first(200);
    });
    expect(readTrend(results.path)).toEqual(lines.slice(200));
  }
});
