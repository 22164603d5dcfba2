import type { Skew } from '../../runtime.ts';

/**
 * A skewed clock is a sequence of linear segments. In a segment that begins at the correct time `start`, the clock
 * shows
 *
 *     t + offset + (t - start) * rate / 2^32, plus `strobeOffset` in every second period of length `strobePeriod`
 *
 * at the correct time t. All times are in nanoseconds. With all fields 0 the clock is correct.
 */
export interface Segment {
  readonly start: bigint;
  readonly offset: bigint;
  /** How much faster than correct it runs, in units of 2^-32. */
  readonly rate: bigint;
  readonly strobePeriod: bigint;
  readonly strobeOffset: bigint;
}

export const correctSegment: Segment = {
  start: 0n,
  offset: 0n,
  rate: 0n,
  strobePeriod: 0n,
  strobeOffset: 0n,
};

/**
 * The layout of the configuration in a process: for each clock the number of segments so far, and a ring buffer of the
 * last four. Offsets and sizes in bytes.
 */
export const layout = { wall: 0, monotonic: 168, length: 336, ring: 8, segment: 40, segments: 4 } as const;

/** The time that a clock with this segment shows at the correct time `t`. `stub.c` computes the same. */
export function clockAt({ start, offset, rate, strobePeriod, strobeOffset }: Segment, t: bigint): bigint {
  const since = t - start;
  const strobe = strobePeriod !== 0n && (since / strobePeriod) % 2n !== 0n ? strobeOffset : 0n;
  const shown = t + offset + ((since * rate) >> 32n) + strobe;
  return shown < 0n ? 0n : shown;
}

/**
 * The coarse clocks, which time() reads, lag behind by up to one kernel tick. A segment that only jumps begins earlier
 * by this amount, so that they jump together with the others.
 */
const tickNs = 20_000_000n;

/** The segment that begins now and continues the one before. */
export function nextSegment(
  before: Segment,
  { offsetMs, jumpMs = 0, rate = 1, strobe }: Skew,
  now: bigint,
): Segment {
  // Without the strobe, which is only a temporary offset.
  const currentOffset = clockAt({ ...before, strobeOffset: 0n }, now) - now;
  return {
    start: rate === 1 && strobe === undefined ? now - tickNs : now,
    offset: (offsetMs === undefined ? currentOffset : nanoseconds(offsetMs)) + nanoseconds(jumpMs),
    rate: BigInt(Math.round((rate - 1) * 2 ** 32)),
    strobePeriod: nanoseconds(strobe?.everyMs ?? 0),
    strobeOffset: nanoseconds(strobe?.byMs ?? 0),
  };
}

/** Whether a process that keeps the old segment slightly too long would see its clock step back at the change. */
export function stepsBack(before: Segment, after: Segment, now: bigint): boolean {
  return after.rate < before.rate || clockAt(after, now) < clockAt(before, now);
}

export function isCorrect({ offset, rate, strobeOffset }: Segment): boolean {
  return offset === 0n && rate === 0n && strobeOffset === 0n;
}

export function encode({ start, offset, rate, strobePeriod, strobeOffset }: Segment): Buffer {
  const bytes = Buffer.alloc(layout.segment);
  const fields = [start, offset, rate, strobePeriod, strobeOffset];
  fields.forEach((value, i) => bytes.writeBigInt64LE(value, 8 * i));
  return bytes;
}

function nanoseconds(ms: number): bigint {
  return BigInt(Math.round(ms * 1e6));
}
