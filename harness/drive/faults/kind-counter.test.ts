import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KindCounter } from './kind-counter.ts';

test('the events of each kind have the same weight together, one for each second in all', async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.integer({ min: 1, max: 200 }), { minLength: 1, maxLength: 6 }),
      (periods) => {
        const kinds = new KindCounter();
        const weights = new Map(periods.map((period) => [period, 0]));
        for (let ms = 1; ms <= 20_000; ms++)
          for (const period of periods.filter((one) => ms % one === 0))
            weights.set(period, (weights.get(period) ?? 0) + kinds.weigh(`every ${period} ms`, ms / 1000));
        for (const weight of weights.values()) expect((weight * periods.length) / 20).toBeCloseTo(1, 0.7);
      },
    ),
    { numRuns: 20 },
  );
});
