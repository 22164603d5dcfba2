import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../../linearizable/testing/reference-comparison.ts';
import type { Operation } from '../../history.ts';
import { hasLegalOrder, historiesOf, verdictOn } from '../../testing/drawn-histories.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { timestamps } from './timestamps.ts';

const grow = (last: number, { output = last + 0.001 }: Operation): number | undefined =>
  (output as number) > last ? (output as number) : undefined;

test('agrees with brute force, and two operations prove a violation', async () => {
  const drawn = fc
    .array(fc.nat(3), { minLength: 2, maxLength: 6 })
    .map((offsets) => offsets.map((offset, i) => ({ f: 'generate', output: i + offset })));
  const answers = new Set<unknown>();
  await fc.assert(
    fc.property(historiesOf(drawn), (history) => {
      const { valid, anomalies } = verdictOn(timestamps(), history);
      answers.add(valid);
      expect(valid !== false).toBe(hasLegalOrder(history, -1, grow));
      for (const { operations } of anomalies) {
        expect(operations).toHaveLength(2);
        expect(
          hasLegalOrder(
            operations.map((id) => history.operation(id)),
            -1,
            grow,
          ),
        ).toBe(false);
      }
    }),
    { numRuns: runs(1000) },
  );
  onFixedSeed(() => {
    expect([...answers]).toEqual(expect.arrayContaining([true, false]));
  });
});

test.each([
  ['[9,10]', '[10,0]', true],
  ['[10,1]', '[10,0]', false],
  ['"9"', '"10"', 'unknown'],
])('%s and then %s: %s', (first, second, valid) => {
  const history = historyFromPicture(`A |─ generate → ${first} ─| |─ generate → ${second} ─|`);
  expect(verdictOn(timestamps(), history).valid).toBe(valid);
});
