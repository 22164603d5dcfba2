import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoized, reduce, type Reduced } from './reduce.ts';

const upTo = (n: number): readonly number[] => Array.from({ length: n }, (_, number) => number);
const size = ({ faults, operations, clients }: Reduced): number =>
  faults.length + operations.length + clients;

test('a reduced run still shows the violation, no fault or operation can be omitted, and it is always the same', async () => {
  const all: Reduced = { faults: upTo(4), operations: upTo(30), clients: 5 };
  const arbitrary = fc.record({
    faults: fc.subarray([...all.faults]),
    operations: fc.subarray([...all.operations], { minLength: 1 }),
    clients: fc.integer({ min: 1, max: 5 }),
    isShown: fc.func(fc.boolean()),
  });
  await fc.assert(
    fc.property(arbitrary, async ({ isShown, ...needed }) => {
      // Simulates a run with a reduced set of faults, operations and clients. The run always shows the violation if it
      // includes everything in `needed`, and otherwise shows it only by chance.
      const shows = async ({ faults, operations, clients }: Reduced): Promise<boolean> =>
        (needed.faults.every((fault) => faults.includes(fault)) &&
          needed.operations.every((operation) => operations.includes(operation)) &&
          clients >= needed.clients) ||
        isShown(`${faults.join()} ${operations.join()} ${clients}`);
      const least = await reduce(all, needed.operations, shows);
      expect(await shows(least)).toBe(true);
      expect(size(least)).toBeLessThanOrEqual(size(all));
      for (const omitted of least.faults)
        expect(await shows({ ...least, faults: least.faults.filter((one) => one !== omitted) })).toBe(false);
      for (const omitted of least.operations)
        expect(await shows({ ...least, operations: least.operations.filter((one) => one !== omitted) })).toBe(
          false,
        );
      const tried: string[] = [];
      const once = memoized((reduced) => (tried.push(JSON.stringify(reduced)), shows(reduced)));
      expect(await reduce(all, needed.operations, once)).toEqual(least);
      expect(tried).toEqual([...new Set(tried)]);
    }),
    { numRuns: 30 },
  );
});
