import fc from 'fast-check';
import { expect, test } from 'vitest';
import * as samples from '../../report/testing/runs.ts';
import { campaignOf } from './campaign.ts';
import { rangeOf, regressionOf } from '../../report/trend/regression.ts';
import { headlineOf } from '../overview/summary.ts';
import { trendLine, type TrendLine } from '../../report/trend/trend.ts';

const base = trendLine(samples.pass().plan, samples.pass().result);
const VERDICTS: Readonly<Record<string, TrendLine['verdict']>> = { p: 'pass', u: 'undecided' };

/**
 * Nights, each with runs such as `A1`: a seed after its signatures, or after `p` (pass), `u` (undecided) or `c` (could not run).
 * `'` marks a second test. The commit of night 2 is `2222222`.
 */
const linesOf = (nights: readonly string[]): TrendLine[] =>
  nights.flatMap((runs, n) =>
    runs.split(' ').map((run, i): TrendLine => {
      const signatures = run.match(/[A-Z]/g) ?? [];
      return {
        ...base,
        run: `${n}-${i}`,
        night: `2026-10-01T00-00-${n}`,
        test: run.endsWith("'") ? 'second' : 'first',
        seed: Number(/\d+/.exec(run)?.[0]),
        verdict: signatures.length > 0 ? 'violation' : (VERDICTS[run.charAt(0)] ?? 'could-not-run'),
        signatures,
        commit: String(n).repeat(7),
      };
    }),
  );

const kinds = (lines: readonly TrendLine[]): string =>
  campaignOf(lines)
    .states.map(({ signature, kind, line }) => `${signature} ${kind} ${line.run}`)
    .join(', ');

test.each([
  [['p1', 'A2'], 'A new 1-0'],
  [['A1', 'p2 A1'], 'A again 1-1'],
  [['A1', 'c2', 'A3'], 'A again 2-0'],
  [['A1', 'AB2'], 'A again 1-0, B new 1-0'],
  // Other seeds, and runs without a verdict, show nothing.
  [['A1', 'p2 p3 p4 c1 c1 c1', 'A5'], 'A again 2-0'],
  [['A1', 'p2 p1 p1 p1', 'p3'], 'A fixed 1-3'],
  [['A1', 'u2 u1 u1 u1'], 'A new 0-0'],
  [['A1', 'p2 u1 u1 u1'], 'A fixed 1-3'],
  [['AB1', 'B2 B1 B1 B1'], 'A fixed 1-3, B again 1-0'],
  [['A1', 'p1 p1 p1', 'A2'], 'A returned 2-0'],
  [['A1', 'p1 p1 p1 A2'], 'A again 1-3'],
  // Two of four runs have shown it, so its seed must pass six times.
  [['A1', 'p2', 'p3', 'A4', 'p4 p4 p4'], 'A again 3-0'],
  [['A1', 'p2', 'p3', 'A4', 'p4 p4 p4', 'p4 p4 p4'], 'A fixed 5-2'],
  // The good nights between a fix and the return do not make it rare.
  [['A1', 'p1 p1 p1', 'p2', 'p3', 'A4', 'p4 p4 p4'], 'A fixed 5-2'],
  [["A1 A1'", "p1 p1 p1 c1'"], 'A new 0-0'],
  [["A1 A1'", "p1 p1 p1 c1'", "p1' p1' p1'"], 'A fixed 2-2'],
  // The second test is no longer run.
  [["A1 A1'", 'p1 p1 p1'], 'A fixed 1-2'],
])('after the nights %j: %s', (nights, expected) => {
  expect(kinds(linesOf(nights))).toBe(expected);
});

test.each([
  [['A1', 'p2'], /^1 violation not seen, but not yet fixed/],
  [['A1', 'p2', 'p3 p1'], /^1 violation not seen/],
  [['A1', 'p2 p1 p1 p1'], /^1 violation fixed/],
  [['A1', 'p2', 'A3'], /^No new violation, 1 unfixed/],
  [['A1', 'c2', 'A3'], /^No new violation, 1 unfixed/],
  [['A1', 'p1 p1 p1', 'A2'], /^1 returned violation/],
  [['A1', 'p1 p1 p1', "A2 B2'"], /^1 new violation, 1 returned violation$/],
  [['A1', 'A2 B3'], /^1 new violation/],
])('after the nights %j the headline is %s', (nights, headline) => {
  expect(headlineOf(campaignOf(linesOf(nights))).text).toMatch(headline);
});

test('the run with the new signature is shown, not an earlier one with an old signature', () => {
  expect(campaignOf(linesOf(['A1', 'A2 B3'])).tests[0]?.nights[1]?.worst.signatures).toEqual(['B']);
});

test('the run that was shrunk is shown, not one that a killed night has left', () => {
  const [left, own] = linesOf(['A1 A2']) as [TrendLine, TrendLine];
  const { tests, states } = campaignOf([left, { ...own, shrunk: { size: '', sentence: '', reproduce: '' } }]);
  expect([tests[0]?.nights[0]?.worst.seed, states[0]?.line.seed]).toEqual([2, 2]);
});

test('a violation that its repetitions did not show needs more passes, and a seeded bug is no state', () => {
  const [first, ...others] = linesOf(['A1', 'p1 p1 p1']) as [TrendLine, ...TrendLine[]];
  expect(kinds([{ ...first, replays: { violations: 0, of: 3 } }, ...others])).toBe('A new 0-0');
  expect(kinds([{ ...first, bug: 'stale-read' }])).toBe('');
});

test('whatever share of the seeds shows a bug, it is fixed only after it is gone, and then within a bounded time', () => {
  const night = fc.record({ isBroken: fc.boolean(), isLucky: fc.boolean() });
  fc.assert(
    fc.property(fc.array(night, { maxLength: 20 }), (drawn) => {
      const healthy = Array.from({ length: drawn.length * 2 + 1 }, () => ({
        isBroken: false,
        isLucky: false,
      }));
      const nights: string[] = [];
      const state = () => campaignOf(linesOf(nights)).states[0];
      for (const [seed, { isBroken, isLucky }] of [...drawn, ...healthy].entries()) {
        const [open] = state()?.open ?? [];
        const repeated = open === undefined ? '' : isBroken ? ` A${open.seed}` : ` p${open.seed}`.repeat(3);
        nights.push(isBroken && isLucky ? `A${seed}` : `p${seed}${repeated}`);
        if (isBroken && open !== undefined) expect(state()?.kind).toBe('again');
      }
      expect(state()?.kind ?? 'fixed').toBe('fixed');
    }),
    { numRuns: 30 },
  );
});

test.each([
  [['p1', 'p2', 'A3'], '1111111..2222222'],
  [['p1', 'A2', 'c3', 'A4'], '0000000..1111111'],
  // A night with a violation is not good, although one of its seeds has passed.
  [['p1', 'A2 p3', 'p4 A2'], '0000000..1111111'],
  // The violation was not fixed in between, and then it was.
  [['p1', 'A2', 'p3 p2', 'A4'], '0000000..1111111'],
  [['p1', 'A2', 'p2 p2 p2', 'A4'], '2222222..3333333'],
  // B may have come with any of the commits.
  [['p1', 'A2', 'AB3'], '0000000..2222222'],
  [['A1', 'A2'], undefined],
])('after the nights %j the commits in question are %s', (nights, range) => {
  const lines = linesOf(nights);
  const regression = regressionOf(lines, lines.at(-1) as TrendLine);
  expect(regression && rangeOf(regression)).toBe(range);
});

test('only hashes from the trend become arguments of git', () => {
  const range = (commit: string) =>
    rangeOf({ passed: { ...base, commit }, failed: { ...base, commit: 'bbbbbbb' } });
  expect(['aaaaaaa-dirty-5f02', '--output=x', 'bbbbbbb-dirty-5f02'].map(range)).toEqual([
    'aaaaaaa..bbbbbbb',
    undefined,
    undefined,
  ]);
});

test('the seed of a line is the one that the night gave, from which a simulated swarm derives that of the run', () => {
  const { plan, result } = samples.pass();
  const night = { name: '2026-10-01T00-00-00', test: base.test, seed: 7 };
  expect(trendLine({ ...plan, seed: 15, night }, result).seed).toBe(7);
});
