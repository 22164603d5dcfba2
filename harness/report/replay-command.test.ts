import { expect, test } from 'vitest';
import type { Plan } from '../record/plan.ts';
import type { Result } from '../record/result.ts';
import { replayCommand } from './replay-command.ts';

test('a violation on vm leads back to the operation that ends last, and one on another runtime nowhere', () => {
  const operations = [
    { id: 4, call: 1, return: 9 },
    { id: 7, call: 2, return: 3 },
    { id: 9, call: 5 },
  ];
  const result = {
    recheck: 'npx labrys check results/a',
    counterexample: { operations },
  } as unknown as Result;
  expect(replayCommand({ runtime: 'vm' } as Plan, result)).toBe('npx labrys replay results/a --until 4');
  expect(replayCommand({ runtime: 'local' } as Plan, result)).toBeUndefined();
});
