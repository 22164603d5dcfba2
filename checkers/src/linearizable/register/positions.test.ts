import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NEVER } from '../../history/table.ts';
import { densePositions } from './positions.ts';

test.each([
  { max: NEVER - 1, minLength: 2 },
  { max: 4000, minLength: 20 },
])('sparse positions up to $max become their ranks', async ({ max, minLength }) => {
  const positions = fc.uniqueArray(fc.integer({ min: 2000, max }), { minLength });
  await fc.assert(
    fc.property(positions, (all) => {
      const length = Math.ceil(all.length / 2);
      const [call, returned] = [0, 1].map((end) =>
        Int32Array.from({ length }, (_, i) => all[2 * i + end] ?? NEVER),
      );
      const rank = (position: number): number =>
        position === NEVER ? NEVER : all.filter((other) => other < position).length;
      expect(densePositions({ length, call, return: returned })).toEqual({
        call: call.map(rank),
        return: returned.map(rank),
        last: all.length - 1,
      });
    }),
  );
});
