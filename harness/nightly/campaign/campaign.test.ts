import { appendFile, mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RunVerdict } from '../../record/result.ts';
import { render } from '../../report/markup/html.ts';
import { textOf } from '../../report/testing/parse.ts';
import * as samples from '../../report/testing/runs.ts';
import { renderResults } from '../overview/overview.ts';
import { casesOfNight } from '../reports/junit.ts';
import { detailOf, swarmCountsOf } from '../reports/labels.ts';
import { searchedSeeds } from '../testing/nights.ts';
import { campaignOf, ranLast, type Change } from './campaign.ts';
import { headlineOf, nightSummary } from '../overview/summary.ts';
import { addToTrend, readTrend, TREND, trendLine, type TrendLine } from '../../report/trend/trend.ts';

const base = trendLine(samples.pass().plan, samples.pass().result);
const day = (n: number) => `2026-10-${String(n).padStart(2, '0')}`;

/**
 * Builds the trend lines of one test from a string with one letter per nightly run: `p` for pass, `v` for violation,
 * `u` for undecided, `c` for could not run, and a dot if the test was not run. Every night uses the same seed, and a
 * night that passes also tries 20 new seeds.
 */
function nights(letters: string, more: Partial<TrendLine> = {}): TrendLine[] {
  const verdicts: Readonly<Record<string, RunVerdict>> = {
    p: 'pass',
    v: 'violation',
    u: 'undecided',
    c: 'could-not-run',
  };
  return [...letters].flatMap((letter, i) => {
    const verdict = verdicts[letter];
    const night = day(i + 1);
    return verdict === undefined
      ? []
      : [
          {
            ...base,
            run: `${night}T02-00-00-${more.test ?? 'x'}-${i}`,
            night,
            commit: `c0ffee${i}`,
            verdict,
            signatures: letter === 'v' ? [more.test ?? 'x'] : [],
            ...(letter === 'p' && searchedSeeds(1000 * (i + 1), 20)),
            ...more,
          },
        ];
  });
}

/** Builds the trend of a second test, which passes every night. */
const others = (length: number) => nights('p'.repeat(length), { test: 'other' });

test.each<readonly [letters: string, change: Change | undefined]>([
  ['ppp', undefined],
  ['ppv', { kind: 'new' }],
  ['v', { kind: 'new' }],
  ['pvv', { kind: 'still', nights: 2 }],
  ['vv.v', { kind: 'still', nights: 3 }],
  ['pvp', { kind: 'not seen' }],
  ['pvppp', { kind: 'fixed' }],
  ['vpv', { kind: 'still', nights: 2 }],
  ['vpppv', { kind: 'returned' }],
  ['pvu', { kind: 'undecided' }],
  ['vpc', { kind: 'could-not-run' }],
  ['pp.', { kind: 'not run' }],
  ['p..', undefined],
  ['vvpppp', undefined],
])('after the nightly runs %s the change is %o', (letters, change) => {
  const lines = [...nights(letters, { test: 'mine' }), ...others(letters.length)];
  const { tests } = campaignOf(lines.toSorted((a, b) => (a.night < b.night ? -1 : 1)));
  expect(tests.find(({ test: name }) => name === 'mine')?.change).toEqual(change);
});

test('nightly runs follow each other in the order of their lines, also if the clock was a year ahead', () => {
  const [before, tonight] = nights('vp') as [TrendLine, TrendLine];
  const { nights: order, tests } = campaignOf([
    { ...before, night: '2027-10-01T02-00-00' },
    { ...tonight, night: '2026-10-02T02-00-00' },
  ]);
  expect(order).toEqual(['2027-10-01T02-00-00', '2026-10-02T02-00-00']);
  expect(tests[0]?.change).toEqual({ kind: 'not seen' });
});

test.each<readonly [letters: string, change: Change | undefined]>([
  ['vv', undefined],
  ['vp', { kind: 'missed' }],
  ['vu', { kind: 'missed' }],
  ['vc', { kind: 'could-not-run' }],
])('with a seeded bug, after the nightly runs %s the change is %o', (letters, change) => {
  expect(campaignOf(nights(letters, { bug: 'stale-read' })).tests[0]?.change).toEqual(change);
});

test('one violation among several seeds decides the nightly run, and finds a seeded bug', () => {
  const seeds = (bug?: string) =>
    ['p', 'v', 'p'].flatMap((letter, i) =>
      nights(letter, { run: `${day(1)}T0${i}`, ...(bug !== undefined && { bug }) }),
    );
  expect(campaignOf(seeds()).tests[0]?.nights[0]?.outcome).toBe('violation');
  expect(campaignOf(seeds('stale-read')).tests[0]?.nights[0]?.outcome).toBe('found');
});

test('tests are sorted by urgency', () => {
  const { tests } = campaignOf([
    ...nights('pp', { test: 'a' }),
    ...nights('vv', { test: 'b' }),
    ...nights('pu', { test: 'c' }),
    ...nights('pv', { test: 'd' }),
    ...nights('vp', { test: 'e' }),
  ]);
  expect(tests.map(({ test: name }) => name).join('')).toBe('dbcea');
});

test('the headline is about the most urgent change', () => {
  const headline = (...tests: string[]) =>
    headlineOf(campaignOf(tests.flatMap((letters, i) => nights(letters, { test: `t${i}` })))).text;
  expect(headline('pv', 'vv')).toBe('1 new violation: toykv · register');
  expect(headline('pv', 'pv')).toMatch(/^2 new/);
  expect(headline('vv')).toBe('No new violation, 1 unfixed violation: toykv · register');
  expect(headline('pu', 'pp')).toBe('No violation, but 1 of 2 tests has no verdict');
  expect(headline('uu', 'uu')).toMatch(/2 of 2 .*no verdict/);
  expect(headline('pp', 'pp')).toBe('All 2 tests had the expected result');
  expect(headline('vppp', 'pppp')).toMatch(/^1 violation fixed.*toykv.*All 2/);
  expect(headline()).toBe('No runs yet');
});

test('the summary counts tests that the last nightly run has not run, because a shard was killed', () => {
  const tests = ['ran', 'lost', 'lost too'].map((name) => ({ test: name, shard: 1 }));
  const campaign = campaignOf(nights('p', { test: 'ran' }), {
    format: 'labrys/night@1',
    night: day(1),
    tests,
    known: [],
  });
  expect(render(nightSummary(campaign))).toMatch(/did not run<\/dt>\s*<dd class="warn">2</);
});

test('the results of the previous nightly run do not count if no test of the last nightly run has ended', () => {
  const plan = {
    format: 'labrys/night@1',
    night: day(2),
    tests: [{ test: 'a', shard: 1 }],
    known: [],
  } as const;
  const campaign = campaignOf(nights('v', { test: 'a' }), plan);
  expect([ranLast(campaign), campaign.missing, headlineOf(campaign).tone]).toEqual([[], ['a'], 'warn']);
});

test('a test case of a nightly run has the same name with every seed, and the version of the tested system', async () => {
  const [line] = nights('p', { version: '7.0.15' }) as [TrendLine];
  const plan = {
    format: 'labrys/night@1',
    night: line.night,
    tests: [{ test: line.test, shard: 1 }],
    known: [],
  } as const;
  const [found] = await casesOfNight('missing', campaignOf([line], plan));
  expect(found?.name).toBe(line.test.replace('npx labrys test ', ''));
  expect(found?.properties).toMatchObject({ seed: line.seed, version: '7.0.15' });
});

test('the shown options tell tests apart, and do not depend on the seed', () => {
  const shown = (options: string) => detailOf({ test: `npx labrys test raft -w register ${options}` });
  expect(shown('--time 5s --seed 1')).toBe('no faults, 5s');
  expect(shown('--nemesis=swarm --clients 5 --runtime sim --stop-on-violation --bug stale-read')).toBe(
    'swarm, 5 clients, sim, bug stale-read',
  );
});

test('deleted runs stay in the trend, invalid lines are skipped, and the last verdict of a run counts', async () => {
  await using results = await mkdtempDisposable(join(tmpdir(), 'labrys-trend-'));
  const { plan, result } = samples.pass();
  addToTrend(results.path, trendLine(plan, result));
  // The last line is incomplete and has no line break, as after a power failure.
  await appendFile(join(results.path, TREND), '{"format":"labrys/tr');
  addToTrend(results.path, trendLine(plan, { ...result, verdict: 'undecided' }));
  expect(readTrend(results.path).map(({ verdict }) => verdict)).toEqual(['undecided']);
  const page = textOf(await readFile(await renderResults(results.path), 'utf8'));
  expect(page).toMatch(/1 of 1 test\D*no verdict/);
  expect(page).toContain('toykv · register');
});

test('a run that the budget has cut short counts only if there is no other, but an unconfirmed violation always does', () => {
  const [pass] = nights('p') as [TrendLine];
  const late = (budgetEndedBefore: TrendLine['budgetEndedBefore']): TrendLine => ({
    ...pass,
    run: 'late',
    verdict: 'could-not-run',
    budgetEndedBefore,
  });
  const outcomeOf = (...lines: TrendLine[]) => campaignOf(lines).tests[0]?.nights[0]?.outcome;
  expect(outcomeOf(pass, late('verdict'))).toBe('pass');
  expect(outcomeOf(late('verdict'))).toBe('could-not-run');
  expect(outcomeOf(pass, late('confirmation'))).toBe('could-not-run');
  expect(headlineOf(campaignOf([pass, late('confirmation')])).text).toMatch(/^1 possible violation/);
});

test('a swarm that was run twice with the same seed counts once', () => {
  const swarm = { tests: 6, undecided: 0, operations: 100 };
  expect(swarmCountsOf([1, 1, 2].map((seed) => ({ ...base, seed, swarm })))?.tests).toBe(12);
});
