import { expect, test } from 'vitest';
import { describeFact } from './describe-fact.ts';
import { quantiles } from './histogram.ts';

test('a fact is shown with its label and unit, or under its own name if it has no label', () => {
  expect(describeFact('ms', 24.6)).toBe('time to check: 24.6 ms');
  expect(describeFact('keys violated', 2)).toBe('keys with a violation: 2');
  expect(describeFact('constructor', 'mine')).toBe('constructor: mine');
});

test('every quantile of a measurement has a label', () => {
  const facts = Object.entries(quantiles('ms stale', Float64Array.of(3)));
  expect(facts.map(([name, value]) => describeFact(name, value))).toEqual([
    'staleness of a read, median: 3 ms',
    'staleness of a read, 99th percentile: 3 ms',
    'staleness of a read, maximum: 3 ms',
  ]);
});
