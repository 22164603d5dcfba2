import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SkewedClock } from '../../simulation/skewed-clock.ts';
import { correctClock, keepOffset, type Skew } from '../../runtime.ts';
import { nextSegment, stepsBack, isCorrect, type Segment, clockAt, correctSegment } from './segments.ts';

const ms = fc.integer({ min: -300_000, max: 300_000 });
const skew: fc.Arbitrary<Skew> = fc.oneof(
  fc.constant(correctClock),
  fc.constant(keepOffset),
  fc.record({ offsetMs: ms }),
  fc.record({ jumpMs: ms }),
  fc.record({ rate: fc.double({ min: 0.1, max: 10, noNaN: true }) }),
  fc.record({ offsetMs: ms, strobe: fc.record({ everyMs: fc.integer({ min: 1, max: 500 }), byMs: ms }) }),
);
/** Generates a list of skews, each with the number of milliseconds since the previous skew. */
const changes = fc.array(fc.tuple(fc.integer({ min: 1, max: 10_000 }), skew), {
  minLength: 1,
  maxLength: 10,
});
const beginMs = 1_700_000_000_000;
const ns = (at: number): bigint => BigInt(Math.round(at)) * 1_000_000n;

function segmentsAfter(steps: readonly (readonly [number, Skew])[]): { segments: Segment[]; end: number } {
  let at = beginMs;
  const segments = [correctSegment];
  for (const [later, next] of steps) {
    at += later;
    segments.push(nextSegment(segments.at(-1) as Segment, next, ns(at)));
  }
  return { segments, end: at };
}

test('after any changes, a clock shows the same time as the simulation’s clock', async () => {
  await fc.assert(
    fc.property(changes, fc.integer({ min: 0, max: 10_000 }), (steps, later) => {
      const clock = new SkewedClock();
      let at = beginMs;
      for (const [later, next] of steps) clock.skew(next, (at += later));
      const { segments, end } = segmentsAfter(steps);
      const nanoseconds = Number(clockAt(segments.at(-1) as Segment, ns(end + later)) - ns(end + later));
      expect(nanoseconds / 1e6).toBeCloseTo(clock.shown(end + later) - end - later, 0);
    }),
  );
});

test('a clock without a jump continues from its current time', async () => {
  await fc.assert(
    fc.property(changes, fc.double({ min: 0.1, max: 10, noNaN: true }), (steps, rate) => {
      const { segments, end } = segmentsAfter(steps);
      const before = { ...(segments.at(-1) as Segment), strobeOffset: 0n };
      const after = nextSegment(before, { rate }, ns(end + 77));
      expect(clockAt(after, ns(end + 77))).toBe(clockAt(before, ns(end + 77)));
    }),
  );
});

test('after any changes, a corrected clock is exactly correct', async () => {
  await fc.assert(
    fc.property(changes, (steps) => {
      const { segments } = segmentsAfter([...steps, [1, correctClock]]);
      expect(isCorrect(segments.at(-1) as Segment)).toBe(true);
    }),
  );
});

test('a process that keeps the old segment too long sees a step back exactly if stepsBack says so', async () => {
  const rate = fc.double({ min: 0.1, max: 10, noNaN: true });
  await fc.assert(
    fc.property(rate, rate, fc.integer({ min: 0, max: 1000 }), (old, next, jumpMs) => {
      const before = nextSegment(correctSegment, { rate: old }, ns(beginMs));
      const at = ns(beginMs + 100);
      const after = nextSegment(before, { rate: next, jumpMs }, at);
      const late = at + 50_000_000n;
      const [stayed, changed] = [clockAt(before, late), clockAt(after, late)];
      // A clock that is slowed down normally falls behind the time that it would have shown without the change.
      // However, a simultaneous jump forward may make up for that.
      const asPredicted = stepsBack(before, after, at) ? jumpMs > 0 || changed <= stayed : changed >= stayed;
      expect(asPredicted).toBe(true);
    }),
  );
});
