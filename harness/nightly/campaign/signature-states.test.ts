import { expect, test } from 'vitest';
import * as samples from '../../report/testing/runs.ts';
import { campaignOf } from './campaign.ts';
import { rangeOf, regressionOf } from '../../report/trend/regression.ts';
import { headlineOf } from '../overview/summary.ts';
import { seeded } from '../../random.ts';
import { searchedSeeds } from '../testing/nights.ts';
import { trendLine, type Searched, type TrendLine } from '../../report/trend/trend.ts';

const base = trendLine(samples.pass().plan, samples.pass().result);
const VERDICTS: Readonly<Record<string, TrendLine['verdict']>> = { p: 'pass', u: 'undecided' };

function expand(run: string): string[] {
  const [range = '', from, to] = /(\d+)-(\d+)/.exec(run) ?? [];
  if (range === '') return [run];
  return Array.from({ length: Number(to) - Number(from) + 1 }, (_, i) =>
    run.replace(range, String(Number(from) + i)),
  );
}

/**
 * Builds trend lines from one string per night. Each word in a string is a run. In a word such as `A1`, the capital
 * letters are the signatures of the run's violations, and the number is its seed. A run without a violation starts with
 * `p` (pass), `u` (undecided) or `c` (could not run). `p10-19` stands for ten runs, and `'` marks a run of a second
 * test. Night 2 has the commit `2222222`, and so on.
 */
const linesOf = (nights: readonly string[]): TrendLine[] =>
  nights.flatMap((runs, n) =>
    runs
      .split(' ')
      .flatMap(expand)
      .map((run, i): TrendLine => {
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
  [['A1', 'p1 p10-19', 'p3'], 'A fixed 1-10'],
  [['A1', 'p10-14', 'p1 p15-19'], 'A fixed 2-5'],
  // The seed that showed the violation must pass before the violation counts as fixed, but that seed alone is not
  // enough, however often it passes.
  [['A1', 'p1 p1 p1 p1 p1 p1 p1 p1 p1 p1 p1'], 'A new 0-0'],
  [['A1', 'c1 p10-99'], 'A new 0-0'],
  // A passing seed counts toward a fix only once. It does not count at all if it also passed while the bug was present.
  [['A1', 'p1 p10-18', 'p10-18'], 'A new 0-0'],
  [['p0 A1', 'p0-10'], 'A new 0-1'],
  // Runs without a verdict prove nothing.
  [['A1', 'p1 u10-19 c20-29'], 'A new 0-0'],
  [['A1', 'u1 p10-19'], 'A fixed 1-10'],
  [['AB1', 'B1 B10-19'], 'A fixed 1-10, B again 1-0'],
  [['A1', 'p1 p10-19', 'A2'], 'A returned 2-0'],
  [['A1', 'p1 p10-19 A2'], 'A again 1-11'],
  // Two out of eight tests showed the violation, which is one in four, so twenty new seeds must pass before it counts
  // as fixed.
  [['A1', 'p2-7', 'A8', 'p8 p10-28'], 'A again 2-0'],
  [['A1', 'p2-7', 'A8', 'p8 p10-29'], 'A fixed 3-20'],
  // Rerunning the failing seed must not make the violation seem more common. Otherwise, too few passes would be
  // required before it counts as fixed.
  [['A1', 'p2 A1', 'p3 A1', 'p4 A1', 'p1 p10-28'], 'A again 3-1'],
  // Passing runs between a fix and a regression must not make the violation seem rarer. Otherwise, too many passes
  // would be required before it counts as fixed again.
  [['A1', 'p1 p10-19', 'p20-99', 'A4', 'p4 p100-109'], 'A fixed 4-10'],
  [["A1 A1'", "p1 p10-19 c1'"], 'A new 0-0'],
  [["A1 A1'", "p1 p10-19 c1'", "p1' p10-19'"], 'A fixed 2-10'],
  // Two tests showed the violation. The second test is no longer run, so the violation counts as fixed once the first
  // test has passed often enough.
  [["A1 A1'", 'p1 p10-19'], 'A fixed 1-10'],
])('after the nightly runs %j: %s', (nights, expected) => {
  expect(kinds(linesOf(nights))).toBe(expected);
});

test.each([
  [['A1', 'p2'], /^1 violation not seen, but not yet fixed/],
  [['A1', 'p2', 'p3 p1'], /^1 violation not seen/],
  [['A1', 'p1 p10-19'], /^1 violation fixed/],
  [['A1', 'p2', 'A3'], /^No new violation, 1 unfixed/],
  [['A1', 'c2', 'A3'], /^No new violation, 1 unfixed/],
  [['A1', 'p1 p10-19', 'A2'], /^1 recurring violation/],
  [['A1', 'p1 p10-19', "A2 B2'"], /^1 new violation, 1 recurring violation$/],
  [['A1', 'A2 B3'], /^1 new violation/],
])('after the nightly runs %j the headline is %s', (nights, headline) => {
  expect(headlineOf(campaignOf(linesOf(nights))).text).toMatch(headline);
});

test('only the test of a swarm that showed a violation counts as its repetition', () => {
  const withRepetition = (derivedSeed: number): string =>
    kinds(linesOf(['A1', 'p1 p10-19']).map((line, i) => ({ ...line, derivedSeed: [7, derivedSeed][i] })));
  expect([withRepetition(8), withRepetition(7)]).toEqual(['A new 0-0', 'A fixed 1-10']);
});

test.each([
  ['listed since', 'A2', [], 'known'],
  ['listed before, and did not match', 'A2', ['slow disks'], 'not seen'],
  ['widened, and now matches the same seed', 'A1', ['slow disks'], 'known'],
])('an unfixed violation is followed by a known problem that was %s', (_, run, unmatchedProblems, change) => {
  const [first, second] = linesOf(['A1', run]) as [TrendLine, TrendLine];
  const known = { reason: 'slow disks', source: 'system' } as const;
  const lines = [
    { ...first, symptoms: [{ name: 'A' }], unmatchedProblems },
    { ...second, symptoms: [{ name: 'A', known }] },
  ];
  expect(campaignOf(lines).tests[0]?.change?.kind).toBe(change);
});

test('a violation beside a known problem with its signature stays unfixed if its seed shows only that problem', () => {
  const [first, second] = linesOf(['A1', 'A1']) as [TrendLine, TrendLine];
  const known = { reason: 'slow disks', source: 'system' } as const;
  const lines = [
    { ...first, symptoms: [{ name: 'A' }, { name: 'A', known }], unmatchedProblems: [known.reason] },
    { ...second, symptoms: [{ name: 'A', known }] },
  ];
  expect(campaignOf(lines).tests[0]?.change?.kind).toBe('not seen');
});

/** Like `linesOf`, but in the second test, the signature A is a known problem that does not match the first test. */
const withKnownInSecond = (nights: readonly string[]): TrendLine[] =>
  linesOf(nights).map((line) => {
    const known = { reason: 'slow disks', source: 'system' } as const;
    const symptoms = (line.signatures ?? []).map((name) =>
      name === 'A' && line.test === 'second' ? { name, known } : { name },
    );
    const shrunk = { size: '', sentence: '', reproduce: '' };
    return {
      ...line,
      symptoms,
      ...(line.test === 'first' ? { unmatchedProblems: [known.reason] } : { shrunk }),
    };
  });

test.each([
  [["A1 A1'"], 'A new 0-0', ['new', undefined]],
  [["A1 A1'", "p2 A2'"], 'A new 0-0', ['not seen', undefined]],
  [["A1 A1'", "p1 p10-19 A2'"], 'A fixed 1-10', ['fixed', undefined]],
  [["A1 AB1'", "p2 AB2'"], 'A new 0-0, B again 1-1', ['not seen', 'still']],
])('a known problem of another test does not stand in for a violation: %j', (nights, states, changes) => {
  const lines = withKnownInSecond(nights);
  const { tests } = campaignOf(lines);
  const changeOf = (name: string) => tests.find((one) => one.test === name)?.change?.kind;
  expect([kinds(lines), ['first', 'second'].map(changeOf)]).toEqual([states, changes]);
});

test.each([
  ['is no longer planned', ['first'], undefined, 'fixed', 'fixed'],
  ['was planned, but did not run', ['first', 'second'], undefined, 'new', 'absent'],
  ['belongs to another shard', ['first', 'second'], { number: 1, of: 2 }, 'new', 'absent'],
])('a violation is gone from one test, and the other test %s', (_, planned, shard, kind, state) => {
  const { states, known } = campaignOf(linesOf(["A1 A1'", 'p1 p10-19']), {
    format: 'labrys/night@1',
    night: '2026-10-01T00-00-1',
    tests: planned.map((name, i) => ({ test: name, shard: i + 1 })),
    known: [{ signature: 'A', reason: 'It is listed.' }],
    shard,
  });
  expect([states[0]?.kind, known[0]?.state]).toEqual([kind, state]);
});

test.each([
  [["A1 A1'", 'p1 p10-19', "p2 p2'"], 'A new 0-0'],
  [["A1 A1'", 'p1 p10-19', "p2 A1'"], 'A again 2-1'],
])('a test that missed a night still has its violation: %j', (nights, states) => {
  expect(kinds(linesOf(nights))).toBe(states);
});

test('the fix of another bug with its signature does not make a known problem count as fixed', () => {
  const { states, known } = campaignOf(withKnownInSecond(["A1 A1'", "p1 p10-19 p2'"]), {
    format: 'labrys/night@1',
    night: '2026-10-01T00-00-1',
    tests: ['first', 'second'].map((name) => ({ test: name, shard: 1 })),
    known: [{ signature: 'A', reason: 'slow disks', when: { after: ['slow-disk'] } }],
  });
  expect([states[0]?.kind, known[0]?.state]).toEqual(['fixed', 'absent']);
});

test('a violation that turns out to be known in one test remains unfixed in another', () => {
  const known = { reason: 'slow disks', source: 'system' } as const;
  const lines = linesOf(["A1 A1'", "A1 p2'"]).map((line, i) => ({
    ...line,
    ...(i < 2 && { symptoms: [{ name: 'A' }], unmatchedProblems: [known.reason] }),
    ...(i === 2 && { symptoms: [{ name: 'A', known }] }),
  }));
  expect(campaignOf(lines).tests.map(({ change }) => change?.kind)).toEqual(['not seen', 'known']);
});

test('the headline counts the violations of one test separately, as a notification does', () => {
  expect(headlineOf(campaignOf(linesOf(['A1 BC2']))).text).toMatch(/^2 new violations/);
});

test('the run with the new signature is shown, not an earlier one with an old signature', () => {
  expect(campaignOf(linesOf(['A1', 'A2 B3'])).tests[0]?.nights[1]?.worst.signatures).toEqual(['B']);
});

test('the run that was shrunk is shown, not one that a killed nightly run has left', () => {
  const [left, own] = linesOf(['A1 A2']) as [TrendLine, TrendLine];
  const { tests, states } = campaignOf([left, { ...own, shrunk: { size: '', sentence: '', reproduce: '' } }]);
  expect([tests[0]?.nights[0]?.worst.seed, states[0]?.line.seed]).toEqual([2, 2]);
});

test('a violation that its repetitions did not show needs more passes, and a seeded bug is no state', () => {
  const [first, ...others] = linesOf(['A1', 'p1 p10-19']) as [TrendLine, ...TrendLine[]];
  expect(kinds([{ ...first, replays: { violations: 0, of: 3 } }, ...others])).toBe('A new 0-0');
  expect(kinds([{ ...first, bug: 'stale-read' }])).toBe('');
});

const absenceIn = (lines: readonly TrendLine[]) => campaignOf(lines).tests[0]?.absence;

test('earlier nightly runs with the same code count towards what it took to find a violation', () => {
  const lines = linesOf(['p1-3', 'p4-6', 'A7', 'p7 p8']);
  expect(absenceIn(lines)).toMatchObject({ toFind: 1, fresh: 1, needed: 10 });
  const unchanged = lines.map((line) => ({ ...line, commit: 'aaaaaaa' }));
  expect(absenceIn(unchanged)).toMatchObject({ toFind: 7, fresh: 1, needed: 35 });
});

test('each test of a search and of a swarm counts, unless its seed has run before', () => {
  const [found, repeated, swarm] = linesOf(['A150', 'p150 p5000']) as [TrendLine, TrendLine, TrendLine];
  const searched = { ...searchedSeeds(100, 400).searched, violations: 2, signatures: { A: 2 } } as Searched;
  const lines = [
    { ...found, searched },
    { ...repeated, ...searchedSeeds(100, 700) },
    { ...swarm, simulatedTests: 98 },
  ];
  expect(absenceIn(lines)).toMatchObject({ toFind: 200, fresh: 398, needed: 1000 });
});

test('a bug that an edit has only moved to other seeds is rarely called fixed, however rare it is', () => {
  const random = seeded(1);
  const wronglyFixed = (oneIn: number): number =>
    Array.from({ length: 200 }).filter(() => {
      const nextFailure = (): number => {
        let tests = 1;
        while (random.below(oneIn) !== 0) tests++;
        return tests;
      };
      const [found, repeated] = linesOf(['A0', 'p0']) as [TrendLine, TrendLine];
      const toFind = nextFailure();
      const searched = { ...searchedSeeds(0, toFind).searched, signatures: { A: 1 } } as Searched;
      // The second nightly run ends just before the next seed that would fail.
      const second = { ...repeated, ...searchedSeeds(toFind - 1, nextFailure()) };
      return campaignOf([{ ...found, searched }, second]).states[0]?.kind === 'fixed';
    }).length / 200;
  expect(wronglyFixed(10)).toBeLessThan(0.03);
  // If only a single test has ever shown the violation, the theoretical probability of wrongly declaring it fixed is
  // one in six.
  expect(wronglyFixed(1000)).toBeLessThan(0.25);
});

test.each([
  [['p1', 'p2', 'A3'], '1111111..2222222'],
  [['p1', 'A2', 'c3', 'A4'], '0000000..1111111'],
  // If a nightly run found a violation, its commit cannot be the last good commit, even if one of its seeds passed.
  [['p1', 'A2 p3', 'p4 A2'], '0000000..1111111'],
  // The violation disappears and returns. In the first case, too few seeds passed in between for it to count as fixed,
  // so the range of suspect commits is unchanged. In the second case, it counted as fixed, so its return gets a new
  // range.
  [['p1', 'A2', 'p3 p2', 'A4'], '0000000..1111111'],
  [['p1', 'A2', 'p2 p10-19', 'A4'], '2222222..3333333'],
  // Any of these commits may have introduced the violation B.
  [['p1', 'A2', 'AB3'], '0000000..2222222'],
  [['A1', 'A2'], undefined],
])('after the nightly runs %j the commits in question are %s', (nights, range) => {
  const lines = linesOf(nights);
  const regression = regressionOf(lines, lines.at(-1) as TrendLine);
  expect(regression && rangeOf(regression)).toBe(range);
});

test.each([
  ['has another signature', 'B4', undefined, '2222222..3333333'],
  ['does not match it', 'A4', ['slow disks'], '2222222..3333333'],
  ['is that problem, which is no longer listed', 'A4', undefined, '0000000..1111111'],
])(
  'the commits in question for a violation that follows a known problem and %s',
  (_, run, unmatchedProblems, range) => {
    const known = { reason: 'slow disks', source: 'system' } as const;
    const lines = linesOf(['p1', 'A2', 'A3', run]).map((line, i): TrendLine =>
      i < 3
        ? { ...line, symptoms: line.signatures?.map((name) => ({ name, known })) }
        : { ...line, unmatchedProblems },
    );
    const regression = regressionOf(lines, lines.at(-1) as TrendLine);
    expect(regression && rangeOf(regression)).toBe(range);
  },
);

test('only hashes from the trend become arguments of git', () => {
  const range = (commit: string) =>
    rangeOf({ passed: { ...base, commit }, failed: { ...base, commit: 'bbbbbbb' } });
  expect(['aaaaaaa-dirty-5f02', '--output=x', 'bbbbbbb-dirty-5f02'].map(range)).toEqual([
    'aaaaaaa..bbbbbbb',
    undefined,
    undefined,
  ]);
});

test('the seed of a line is the one that the nightly run gave, from which a simulated swarm derives that of the run', () => {
  const { plan, result } = samples.pass();
  const night = { name: '2026-10-01T00-00-00', test: base.test, seed: 7 };
  expect(trendLine({ ...plan, seed: 15, night }, result).seed).toBe(7);
});
