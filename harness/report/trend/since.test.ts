import { expect, test } from 'vitest';
import * as samples from '../testing/runs.ts';
import { sinceWhen } from './since.ts';
import { trendLine, type TrendLine } from './trend.ts';

const { commit: _, ...base } = trendLine(samples.pass().plan, samples.pass().result);

/** One run a day, as `p7.0.15`: its verdict (pass, violation, undecided) and the version of the system. */
const runs = (...days: readonly string[]): TrendLine[] =>
  days.map((day, i) => ({
    ...base,
    night: `2026-12-0${i + 1}`,
    verdict: ({ p: 'pass', v: 'violation', u: 'undecided' } as const)[day.charAt(0)] ?? 'pass',
    ...(day.length > 1 && { version: day.slice(1) }),
  }));

test.each([
  [['p7.0', 'p7.0', 'v7.2', 'v7.2'], 'Passed until 7.0 (2026-12-02), fails since 7.2 (2026-12-03).'],
  [['v7.0', 'u7.0', 'p7.2'], 'Failed until 7.0 (2026-12-01), passes since 7.2 (2026-12-03).'],
  [['p7.0', 'v7.0'], 'Passed until 2026-12-01, fails since 2026-12-02.'],
  [['p', 'v7.0'], 'Passed until 2026-12-01, fails since 7.0 (2026-12-02).'],
  [['v7.0', 'v7.0'], undefined],
  [['p7.0', 'v7.0', 'u7.0'], undefined],
  [[], undefined],
])('after %j: %s', (days, sentence) => {
  expect(sinceWhen(runs(...days))).toBe(sentence);
});
