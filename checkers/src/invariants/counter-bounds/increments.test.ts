import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import type { Operation } from '../../history.ts';
import { checkers } from '../../named-checkers.ts';
import { hasLegalOrder, historiesOf, verdictOn } from '../../testing/drawn-histories.ts';

const operation = fc.oneof(
  fc.record({ f: fc.constant('read'), output: fc.integer({ min: -1, max: 2 }) }),
  fc.record({
    f: fc.constantFrom('increment', 'decrement'),
    input: fc.constantFrom(undefined, 2),
    output: fc.constantFrom(undefined, undefined, -1, 0, 1, 2),
  }),
);

function step(total: number, { f, input, output }: Operation): number | undefined {
  const amount = (input as number | undefined) ?? 1;
  const next = f === 'increment' ? total + amount : f === 'decrement' ? total - amount : total;
  return output === undefined || output === input || output === next ? next : undefined;
}

test('with increments and decrements, the counter agrees with brute force, and its bounds report no violation in a legal history', async () => {
  const answers = new Set<string>();
  await fc.assert(
    fc.property(historiesOf(fc.array(operation, { minLength: 1, maxLength: 6 })), (history) => {
      const [exact, bounds] = ['counter', 'counter-bounds'].map((name) =>
        verdictOn(checkers.get(name)!(), history),
      );
      answers.add(`${exact.valid} ${bounds.valid}`);
      expect(exact.valid !== false).toBe(hasLegalOrder(history, 0, step));
      if (bounds.valid === false) expect(exact.valid).toBe(false);
    }),
    { numRuns: runs(1000) },
  );
  onFixedSeed(() => {
    expect([...answers]).toEqual(expect.arrayContaining(['true true', 'false true', 'false false']));
  });
});
