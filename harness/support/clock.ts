/**
 * `wall`: the time of day, which can be set. `monotonic`: counts up from an arbitrary start and cannot be
 * set.
 */
export type ClockName = 'wall' | 'monotonic';

/**
 * How a clock deviates from correct time. `{}` keeps its current offset and makes it run at the correct rate.
 */
export interface Skew {
  /**
   * The offset to start from, in ms; negative if the clock is behind. Default: its current offset, so that it
   * does not jump.
   */
  readonly offsetMs?: number;
  /** A jump in ms, added to the offset. */
  readonly jumpMs?: number;
  /** Milliseconds that it counts per correct millisecond. Default 1. */
  readonly rate?: number;
  /** Add `byMs` to the offset during every second period of `everyMs`. */
  readonly strobe?: { readonly everyMs: number; readonly byMs: number };
}

/** No offset. A monotonic clock that is ahead cannot be set back; use {@link keepOffset} for it. */
export const correctClock: Skew = { offsetMs: 0 };
/** Keep the current offset, and run at the correct rate. */
export const keepOffset: Skew = {};

/**
 * The clocks that one node's processes see. The machine's clocks, and those of other processes, are not
 * affected.
 */
export interface NodeClock {
  /**
   * Skew a clock for all the node's processes, their children, and the node's next starts. Rejects if it
   * failed in any process.
   */
  set(clock: ClockName, skew: Skew): Promise<void>;
  /**
   * Read the clocks inside each process, by another mechanism than {@link set} uses. Empty for a dead node.
   */
  read(): Promise<readonly ClockReading[]>;
}

/** Both clocks of one process. */
export interface ClockReading extends Readonly<Record<ClockName, ClockOffset>> {
  /** The program and process id: `etcd (812)`. */
  readonly process: string;
}

/** A clock's offset from correct time, in ms. Positive if it is ahead. */
export interface ClockOffset {
  readonly offsetMs: number;
  /** When it was measured, by a correct clock with an arbitrary start. Use it for differences only. */
  readonly atMs: number;
}
