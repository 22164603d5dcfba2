import { describe, expect, test } from 'vitest';
import type { Limits } from '../system.ts';
import type { Health } from './health.ts';
import { limitFindings } from './limits.ts';
import { emptyStatistics, type HistoryStatistics } from './statistics.ts';
import { plan } from './testing/run.ts';

/**
 * Each row gives the name of a limit, its default value, whether a client program can cause the limit to be exceeded,
 * and a function that builds health measurements for a given value.
 */
const MEASURES: readonly (readonly [keyof Limits, number, boolean, (value: number) => Health])[] = [
  ['isolatedWrites', 3, false, (writes) => ({ isolated: { node: 'n1', writes } })],
  ['silence', 15, true, (healthy) => ({ silence: { from: 0, to: 100, healthy } })],
  ['slowdown', 5, true, (times) => ({ throughput: { before: 20 * times, after: 20 } })],
  [
    'growth',
    50,
    false,
    (kB) => ({ growth: { node: 'n1', of: 'disk', bytes: kB * 1e4, seconds: 9, operations: 10 } }),
  ],
];

describe.each(MEASURES)('the limit %s', (limit, standard, mayBeClient, healthWith) => {
  const judged = (value: number, own?: number | 'any', more: Partial<HistoryStatistics> = {}): string[] =>
    limitFindings(
      { ...plan, requires: { ...plan.requires, ...(own !== undefined && { limits: { [limit]: own } }) } },
      { ...emptyStatistics, health: healthWith(value), ...more },
    ).map(({ enough, isViolation }) => (isViolation ? 'violated' : enough ? 'kept' : 'exceeded'));

  test(`is ${standard} by default, and exceeding that is no violation`, () => {
    expect([judged(standard), judged(standard + 1)]).toEqual([['kept'], ['exceeded']]);
  });

  test('is violated if the system has set it', () => {
    expect([judged(2, 2), judged(3, 2), judged(99, 99), judged(99, 'any')].flat()).toEqual([
      'kept',
      'violated',
      'kept',
      'kept',
    ]);
  });

  test('is not violated if the machine or a client program may be the reason', () => {
    expect(judged(3, 2, { coarse: ['late'] })).toEqual(['exceeded']);
    expect(judged(3, 2, { hasFailedClient: true })).toEqual([mayBeClient ? 'exceeded' : 'violated']);
  });
});
