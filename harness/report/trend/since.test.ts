import { expect, test } from 'vitest';
import * as samples from '../testing/runs.ts';
import { sinceWhen } from './since.ts';
import { trendLine, type TrendLine } from './trend.ts';

const { commit: _, ...base } = trendLine(samples.pass().plan, samples.pass().result);

/**
 * Builds one run per day from strings such as `p7.0.15`, which give the verdict (pass, violation or undecided) and the
 * version of the system.
 */
const runs = (...days: readonly string[]): TrendLine[] =>
  days.map((day, i) => ({
    ...base,
    night: `2026-12-0${i + 1}`,
    verdict: ({ p: 'pass', v: 'violation', u: 'undecided' } as const)[day.charAt(0)] ?? 'pass',
    ...(day.length > 1 && { version: day.slice(1) }),
  }));

test('the last run with another verdict and the first with this one are named', () => {
  expect(sinceWhen(runs('p7.0', 'p7.0', 'v7.2', 'v7.2'))).toBe(
    'Passed until 7.0 (2026-12-02), and has failed since 7.2 (2026-12-03).',
  );
  expect(sinceWhen(runs('v7.0', 'u7.0', 'p7.2'))).toBe(
    'Failed until 7.0 (2026-12-01), and has passed since 7.2 (2026-12-03).',
  );
});

test.each([
  [
    ['p7.0', 'v7.0'],
    ['2026-12-01', '2026-12-02'],
  ],
  [
    ['p', 'v7.0'],
    ['2026-12-01', '7.0', '2026-12-02'],
  ],
  [['v7.0', 'v7.0'], undefined],
  [['p7.0', 'v7.0', 'u7.0'], undefined],
  [[], undefined],
])('after %j, the days and versions named are %j', (days, facts) => {
  expect(sinceWhen(runs(...days))?.match(/\d[\d.-]*\d/g)).toEqual(facts);
});

test.each([
  ['another violation', { verdict: 'violation', signatures: ['stale'] }, /^Passed until 2026-12-02,/],
  ['the same violation', { verdict: 'violation', signatures: ['lost'] }, /^Passed until 2026-12-01,/],
  ['a pass', { verdict: 'pass' }, /^Failed until 2026-12-02,/],
] as const)('a known violation is followed by %s', (_, last, expected) => {
  const symptoms = [{ name: 'lost', known: { reason: 'by design', source: 'system' } }] as const;
  const changes = [{}, { signatures: ['lost'], symptoms }, last];
  expect(sinceWhen(runs('p', 'v', 'v').map((line, i) => ({ ...line, ...changes[i] })))).toMatch(expected);
});
