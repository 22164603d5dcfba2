import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { minimize } from './minimize.ts';

const items = Array.from({ length: 40 }, (_, i) => i);

test('exactly the items that are needed remain, after few calls', async () => {
  await fc.assert(
    fc.property(fc.subarray(items), async (needed) => {
      let calls = 0;
      const found = await minimize(items, async (part) => {
        calls++;
        return needed.every((item) => part.includes(item));
      });
      expect(found).toEqual(needed);
      expect(calls).toBeLessThanOrEqual(4 * (needed.length + 1) * Math.ceil(Math.log2(items.length) + 1));
    }),
  );
});

test('with any property, the result has it, no item can be removed, and it is always the same', async () => {
  await fc.assert(
    fc.property(fc.func(fc.boolean()), async (random) => {
      const some = items.slice(0, 12);
      const holds = async (part: readonly number[]): Promise<boolean> =>
        part.length === some.length || random(part.join());
      const found = await minimize(some, holds);
      expect(await holds(found)).toBe(true);
      for (const item of found) expect(await holds(found.filter((other) => other !== item))).toBe(false);
      expect(await minimize(some, holds)).toEqual(found);
    }),
  );
});
