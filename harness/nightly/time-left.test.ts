import { expect, test } from 'vitest';
import { timeLeft } from './time-left.ts';

test.each([
  ['two tests side by side take half of their time', [30, 30], [30, 30], 30, 30],
  ['an unknown test takes as long as the others on average', [10, 20], [undefined], 30, 15],
  ['before any test has run, the recorded durations count', [], [100, undefined], 0.1, 160],
  ['nothing is left', [10], [], 12, 0],
] as const)('%s', (_, ended, left, elapsed, seconds) => {
  expect(timeLeft(ended, left, elapsed)).toBeCloseTo(seconds);
});
