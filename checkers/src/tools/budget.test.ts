import { expect, test } from 'vitest';
import { extraBudget } from './budget.ts';

const at = (now: number, deadline: number) => ({ now: () => now, deadline, memoryBytes: 1 });

test('the extra budget is the duration of the main check, or the minimum if that is longer', () => {
  expect(extraBudget(at(1000, 600_000), 0, 10_000).deadline).toBe(11_000);
  expect(extraBudget(at(60_000, 600_000), 0, 10_000).deadline).toBe(120_000);
});

test('the extra budget never exceeds the deadline', () => {
  expect(extraBudget(at(1000, 5000), 0, 10_000).deadline).toBe(5000);
});
