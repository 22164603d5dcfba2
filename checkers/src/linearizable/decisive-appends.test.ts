import * as fc from 'fast-check';
import { appendList, linearizable, tabulate, type History, type HistoryEvent } from '../index.ts';
import { expect, test } from 'vitest';
import { withDecisiveAppends } from './decisive-appends.ts';
import { onFixedSeed } from './testing/reference-comparison.ts';

/**
 * One operation on a list. `content` is either the number that it appends or the list that it reads. `overlaps` is the
 * number of later operations that begin before this one ends.
 */
type Step = readonly [content: number | readonly number[], overlaps?: number];

function historyOf(steps: readonly Step[]): History {
  const events = steps.flatMap(([content, overlaps = 0], process) => {
    const isRead = Array.isArray(content);
    const common = { process, key: 'x', f: isRead ? 'read' : 'append' };
    return [
      { ...common, type: 'invoke', value: isRead ? undefined : content, time: process * 1e9 },
      { ...common, type: 'ok', value: isRead ? content : undefined, time: (process + overlaps + 0.5) * 1e9 },
    ];
  });
  const sorted = events.toSorted((a, b) => a.time - b.time).map((event, index) => ({ ...event, index }));
  return tabulate(sorted as HistoryEvent[]).history;
}

const entries = Array.from({ length: 62 }, (_, i) => i);
const swapped = [...entries.slice(0, 60), 61, 60];
const appends = (overlaps: number) => entries.map((entry): Step => [entry, entry === 60 ? overlaps : 0]);

test.each<[string, Step[], number[]]>([
  [
    'Client 63 read x at 63.000 s and found 61 at position 60, where client 62 found 60 at 62.000 s.',
    [...appends(1), [entries], [swapped]],
    [60, 61, 62, 63],
  ],
  [
    'Client 62 read x at 62.000 s and found 61 before 60, although the append of 60 had completed before the append of 61 began.',
    [...appends(0), [swapped]],
    [60, 61, 62],
  ],
  [
    'Client 62 read x at 62.000 s and found 7 twice, at positions 7 and 62, although it was appended only once.',
    [...appends(0), [[...entries, 7]]],
    [7, 62],
  ],
])('of 62 appends, only the decisive ones are shown: %s', async (explanation, steps, operations) => {
  const history = historyOf(steps);
  const context = { deadline: Infinity, now: () => 0, memoryBytes: 2 ** 28 };
  const verdict = await linearizable(appendList).check(history as never, context);
  expect(verdict.anomalies[0]?.operations.length).toBeGreaterThan(60);
  expect(withDecisiveAppends(verdict.anomalies[0], history)).toMatchObject({ explanation, operations });
});

/** Decides linearizability by trying all orders of the operations. */
function isLinearizable(
  left: readonly ReturnType<History['operation']>[],
  list: readonly unknown[],
  kept: ReadonlySet<unknown>,
): boolean {
  return (
    left.length === 0 ||
    left.some((next) => {
      if (left.some((other) => other.return < next.call)) return false;
      const rest = left.filter((other) => other !== next);
      if (next.f === 'append') return isLinearizable(rest, [...list, next.input], kept);
      return (
        (next.output as unknown[]).filter((entry) => kept.has(entry)).join() === list.join() &&
        isLinearizable(rest, list, kept)
      );
    })
  );
}

test('the operations that remain have no legal order, if the other entries are removed from their reads', async () => {
  const overlaps = fc.constantFrom(0, 0, 1, 3, 6);
  const read = fc.tuple(
    fc.oneof(
      fc.subarray([0, 1, 2, 3]),
      fc.shuffledSubarray([0, 1, 2, 3]),
      fc.array(fc.nat(3), { maxLength: 4 }),
    ),
    overlaps,
  );
  const steps = fc
    .tuple(fc.tuple(overlaps, overlaps, overlaps, overlaps), fc.array(read, { minLength: 1, maxLength: 2 }))
    .map(([lengths, reads]): Step[] => [...lengths.map((length, entry): Step => [entry, length]), ...reads]);
  let reduced = 0;
  await fc.assert(
    fc.property(steps, (drawn) => {
      const history = historyOf(drawn);
      const whole = { kind: 'not linearizable', explanation: '', operations: [...drawn.keys()] };
      const anomaly = withDecisiveAppends(whole, history);
      if (anomaly === whole) return;
      reduced++;
      const shown = anomaly.operations.map((id) => history.operation(id));
      expect(shown.length).toBeLessThanOrEqual(4);
      expect(isLinearizable(shown, [], new Set(shown.map(({ input }) => input)))).toBe(false);
    }),
    { numRuns: 1000 },
  );
  onFixedSeed(() => {
    expect(reduced).toBeGreaterThan(0);
  });
});
