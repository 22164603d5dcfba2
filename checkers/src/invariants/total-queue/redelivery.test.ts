import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import type { Operation } from '../../history.ts';
import { hasLegalOrder, historiesOf, verdictOn, type DrawnOperation } from '../../testing/drawn-histories.ts';
import { historyFromPicture } from '../../testing/history-from-picture.ts';
import { redelivery } from './redelivery.ts';

/**
 * Generates sequences of operations on a message broker. Clients acknowledge or reject only messages that they have
 * received. Each sequence ends with a few failed receives, and then a receive that finds the queue empty.
 */
const conversations = fc
  .array(fc.tuple(fc.constantFrom('enqueue', 'enqueue', 'receive', 'ack', 'ack', 'nack'), fc.nat(1)), {
    maxLength: 5,
  })
  .map((steps) =>
    steps
      .filter(
        ([f, id], i) => f !== 'enqueue' || steps.findIndex(([g, other]) => g === f && other === id) === i,
      )
      .flatMap(([f, id]): DrawnOperation[] => {
        if (f === 'enqueue') return [{ f, input: id }];
        if (f === 'receive') return [{ f, output: id }];
        return [
          { f: 'receive', output: id, outcome: 'ok' },
          { f, input: id },
        ];
      })
      .slice(0, 6),
  )
  .map((operations): DrawnOperation[] => [
    ...operations,
    ...Array.from({ length: 5 }, (): DrawnOperation => ({ f: 'receive', outcome: 'fail' })),
    { f: 'receive', output: null, outcome: 'ok' },
  ]);

/** A model of a broker, whose state is the list of unacknowledged messages. That list must be empty at the end. */
function broker(held: readonly unknown[], { f, input, output }: Operation): readonly unknown[] | undefined {
  if (f === 'enqueue') return [...held, input];
  if (f === 'ack') return held.filter((message) => message !== input);
  if (output === null) return held.length === 0 ? held : undefined;
  return output === undefined || held.includes(output) ? held : undefined;
}

test('agrees with brute force, with proofs of at most three operations', async () => {
  const kinds = new Set<string>();
  await fc.assert(
    fc.property(historiesOf(conversations), (history) => {
      const { valid, anomalies } = verdictOn(redelivery({ withinMs: 0 }), history);
      kinds.add(anomalies[0]?.kind ?? String(valid));
      expect(valid !== false).toBe(hasLegalOrder(history, [], broker));
      for (const { operations } of anomalies) expect(operations.length).toBeLessThanOrEqual(3);
    }),
    { numRuns: runs(3000) },
  );
  onFixedSeed(() => {
    expect([...kinds]).toEqual(
      expect.arrayContaining(['true', 'lost', 'not redelivered', 'delivered after ack', 'unexpected']),
    );
  });
});

test('a message that a consumer holds is missing only after the time for its redelivery', () => {
  const history = historyFromPicture(
    'A |─ enqueue 1 ─| |─ receive → 1 ─| |─ receive → ∅ ─| |─ receive → ∅ ─|',
  );
  const verdicts = [{}, { withinMs: 30 }, { withinMs: 10 }].map((options) =>
    verdictOn(redelivery(options), history),
  );
  expect(verdicts.map(({ valid }) => valid)).toEqual(['unknown', 'unknown', false]);
  const neverHealed = { ...unlimited(), healedAt: Infinity };
  expect(redelivery({ withinMs: 10 }).check(history, neverHealed)).toMatchObject({ valid: 'unknown' });
});

test('a receive of unknown outcome may hold a message', () => {
  const history = historyFromPicture(
    'A |─ enqueue 1 ─| |─ receive ─?\nB                                  |─ receive → ∅ ─|',
  );
  expect(verdictOn(redelivery(), history).valid).toBe('unknown');
});
