import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ClockOffsetEstimator } from './clock-offset.ts';

/**
 * The offset that the estimator would use if both processes shared a clock. We choose a value that is inconsistent with
 * every round trip in these tests, so that the estimator never uses it.
 */
const IMPOSSIBLE = 1e18;
const trip = fc.record({ wait: fc.nat(1000), there: fc.nat(50), back: fc.nat(50) });
const trips = fc.array(trip, { minLength: 1, maxLength: 20 });

test('the error is at most half of the quickest round trip so far', async () => {
  await fc.assert(
    fc.property(trips, fc.integer({ min: -1e6, max: 1e6 }), (all, ahead) => {
      const offset = new ClockOffsetEstimator(IMPOSSIBLE);
      let [now, quickest] = [0, Infinity];
      for (const { wait, there, back } of all) {
        const before = now + wait;
        now = before + there + back;
        quickest = Math.min(quickest, there + back);
        const at = before + there + ahead;
        expect(Math.abs(offset.addRoundTrip(before, at, now)(at) - (at - ahead))).toBeLessThanOrEqual(
          quickest / 2,
        );
      }
    }),
  );
});

test('the offset of a shared clock is exact, however slow the round trips', async () => {
  await fc.assert(
    fc.property(trips, fc.integer({ min: -1e6, max: 1e6 }), (all, shared) => {
      const offset = new ClockOffsetEstimator(shared);
      let now = 0;
      for (const { wait, there, back } of all) {
        const before = now + wait;
        now = before + there + back;
        const at = before + there - shared;
        expect(offset.addRoundTrip(before, at, now)(at)).toBe(at + shared);
      }
    }),
  );
});

test('if a clock is set or drifts, times keep their order and stay within their round trips', async () => {
  await fc.assert(
    fc.property(
      trips,
      fc.array(fc.integer({ min: -500, max: 5000 }), { minLength: 20, maxLength: 20 }),
      (all, jumps) => {
        const offset = new ClockOffsetEstimator(IMPOSSIBLE);
        let [now, ahead, last, converted] = [0, 0, -Infinity, -Infinity];
        for (const [i, { wait, there, back }] of all.entries()) {
          ahead += jumps[i] as number;
          const before = now + wait;
          now = before + there + back;
          // A monotonic clock may run slowly, but it never goes backwards.
          const at = Math.max(last, before + there + ahead);
          ahead = at - before - there;
          const toLocal = offset.addRoundTrip(before, at, now);
          expect(toLocal(at)).toBeGreaterThanOrEqual(before);
          expect(toLocal(at)).toBeLessThanOrEqual(now);
          if (last > -Infinity && at > last) expect(toLocal(last)).toBeCloseTo(converted, 3);
          [last, converted] = [at, toLocal(at)];
        }
      },
    ),
  );
});
