import fc from 'fast-check';
import { expect, test } from 'vitest';
import { madeNights } from '../testing/nights.ts';
import { campaignOf, ranLast } from './nights.ts';
import { selectRecent } from './recent.ts';
import { sentenceOf } from './sentences.ts';
import { TrendText } from './trend-text.ts';
import { linesAt, type TrendLine } from './trend.ts';

const textOf = (lines: readonly TrendLine[]): TrendText =>
  new TrendText(Buffer.from(lines.map((line) => `${JSON.stringify(line)}\n`).join('')));
const [, base] = madeNights(1, 2) as [TrendLine, TrendLine];

/** A test's nights, as stretches in which its seeds have the same verdicts. Without any, it did not run. Tests share signatures. */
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

test('the last night has the same reports with the recent lines as with all', () => {
  fc.assert(
    fc.property(tests, fc.array(fc.nat(), { maxLength: 4 }), (drawn, picks) => {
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
      const [checkedAgain, ...folders] = picks.map((pick) => lines[pick % lines.length] as TrendLine);
      const text = textOf(checkedAgain ? [...lines, checkedAgain] : lines);
      const known = [0, 1, 2].map((i) => ({ signature: `known/é${i}/`, reason: 'so', until: '2099-01-01' }));
      const reports = (offsets: readonly number[]): unknown => {
        const night = lines.at(-1)?.night as string;
        const campaign = campaignOf(linesAt(text, offsets), {
          format: 'labrys/night@1',
          night,
          tests: [],
          known,
        });
        const changed = ranLast(campaign).map((one) => [one.test, one.change, sentenceOf(one, campaign)]);
        return [campaign.nights.slice(-28), campaign.known, changed];
      };
      const runs = folders.map(({ run }) => run);
      expect(reports(selectRecent(text, known, runs, 2))).toEqual(reports(text.last(Infinity)));
    }),
    { numRuns: Number(process.env['FC_RUNS'] ?? 100) },
  );
});

test('of a year, only the last 28 nights, the tests with a violation in these, and the runs named are parsed', () => {
  const lines = madeNights(365, 4);
  const [first] = lines as [TrendLine];
  const text = textOf(lines);
  expect(linesAt(text, selectRecent(text, [], [first.run], 10))).toEqual(
    lines.filter((_, i) => i === 0 || i >= lines.length - 28 * 4 || [1, 2].includes(i % 4)),
  );
});

test('a hundred thousand names can be searched for', () => {
  const runs = Array.from({ length: 100_000 }, (_, i) => `${base.run}-${2 * i}`);
  const lines = [1, 2, 3].map((i) => ({ ...base, run: `${base.run}-${i}` }));
  const text = textOf(lines);
  expect(linesAt(text, text.find('run', runs))).toEqual([lines[1]]);
});

test('an invalid line is named by its number', () => {
  const text = new TrendText(Buffer.from(`\n${JSON.stringify(base)}\n\n{"form`));
  const problems: string[] = [];
  expect(linesAt(text, text.last(9), (problem) => problems.push(problem))).toEqual([base]);
  expect(problems).toEqual([expect.stringMatching(/^line 4 was ignored: /)]);
});
