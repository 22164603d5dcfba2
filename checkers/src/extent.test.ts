import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { describeExtent, extent, passive } from './extent.ts';

const lost = (affected: number, total: number): string | undefined =>
  describeExtent({ affected, total, of: 'acknowledged writes', ...passive('lost') });

test('the description of an extent begins with the percentage, and gives the numbers', () => {
  expect(lost(1645, 8411)).toBe('20 % of acknowledged writes were lost (1,645 of 8,411)');
  expect(lost(1, 8411)).toBe('0.012 % of acknowledged writes were lost (1 of 8,411)');
  expect(lost(3, 12)).toBe('3 of 12 acknowledged writes were lost');
  expect(lost(1, 12)).toBe('1 of 12 acknowledged writes was lost');
  expect(lost(12, 12)).toBe('all 12 acknowledged writes were lost');
  expect(lost(1, 1)).toBeUndefined();
  expect(
    describeExtent({ affected: 30, total: 8411, of: 'reads', effect: 'were outdated', atLeast: true }),
  ).toBe('at least 30 of 8,411 reads were outdated');
  expect(extent(0, 12, 'reads', 'failed')).toEqual([]);
});

test('the share is never 0 %, never 100 % of a part, and right to two digits', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 20, max: 10_000_000 }),
      fc.double({ min: 0, max: 1, noNaN: true }),
      (total, share) => {
        const affected = 1 + Math.floor(share * (total - 2));
        const shown = Number(/^([\d.]+) %/.exec(lost(affected, total) ?? '')?.[1]);
        const exact = (100 * affected) / total;
        expect(shown).toBeGreaterThan(0);
        expect(shown).toBeLessThan(100);
        expect(Math.abs(shown - exact)).toBeLessThanOrEqual(exact < 10 ? exact / 20 : 1);
      },
    ),
  );
});
