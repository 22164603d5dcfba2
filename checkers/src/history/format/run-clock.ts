import { longDecimal } from '../../exact-json.ts';

/**
 * Converts the times of events into nanoseconds that a `number` can hold exactly. Nanoseconds since 1970
 * exceed 2⁵³; those times are counted from the first event instead. Smaller times are kept.
 */
export class RunClock {
  #start: bigint | undefined;

  /** NaN for anything but a number. */
  read(time: unknown): number {
    if (typeof time === 'bigint') return Number(time - (this.#start ??= time));
    // The parsers keep long decimals as texts.
    if (typeof time === 'string' && longDecimal(time) !== undefined) return Number(time);
    return typeof time === 'number' ? time : Number.NaN;
  }
}

/** Whether {@link RunClock} reads a value as a finite time. */
export function isTime(value: unknown): boolean {
  if (typeof value === 'string') return longDecimal(value) !== undefined && Number.isFinite(Number(value));
  return typeof value === 'bigint' || Number.isFinite(value);
}
