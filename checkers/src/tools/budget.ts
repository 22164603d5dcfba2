import type { CheckContext } from '../checker.ts';

/**
 * How often a search should check the time, in ms. The search adjusts the number of iterations between checks to match
 * this interval.
 */
const READING_INTERVAL_MS = 2;
const MAX_STEPS_PER_READING = 4096;
/**
 * {@link Budget.step} checks the time only once per this many search steps, because each step takes well under a
 * microsecond.
 */
const FAST_STEPS_PER_READING = 8192;
/**
 * After the requested consistency model has been checked, at least this many ms are allowed for checking the other
 * models. That is enough to check a short history against all models.
 */
export const EXTRA_MS = 1000;

/**
 * Returns the time limit for computing the consistency map (the results for all other models), given how long the main
 * check took. Both times are in ms.
 */
export function mapMsAfter(checkMs: number): number {
  return Math.max(EXTRA_MS, checkMs);
}

/**
 * Returns the CPU time of this thread, in ms. This clock limits the time spent on checking additional consistency
 * models, so that a busy machine gets the same results as an idle one. In browsers, it falls back to real time.
 */
export function processorTime(): number {
  const { process } = globalThis as {
    readonly process?: { threadCpuUsage?(): { user: number; system: number } };
  };
  const used = process?.threadCpuUsage?.();
  return used ? (used.user + used.system) / 1000 : performance.now();
}

export type Limits = Pick<CheckContext, 'deadline' | 'now' | 'memoryBytes'>;

/**
 * Tracks the time and memory that remain for a search. Linear passes finish quickly enough that they need no budget. A
 * search either polls {@link Budget.isExceeded} and returns early, or runs inside {@link withinBudget} and calls
 * {@link Budget.step}, which throws when time is up.
 */
export class Budget {
  #limits: Limits;
  readonly #began: number;
  #lastReading: number;
  /** How many steps the search has taken so far, and the step count at which it will next check the time. */
  #steps = 0;
  #nextReading = 1;
  #stepsPerReading = 1;
  #reason: string | undefined;
  #resource: LimitReached['resource'];

  /** Creates a budget with the given limits. By default, it is unlimited. */
  constructor(limits: Limits = { deadline: Infinity, now: () => 0, memoryBytes: Infinity }) {
    this.#limits = limits;
    this.#began = this.#lastReading = limits.now();
  }

  /** The limit that was reached, if any, such as `out of time` or `out of memory: the search holds 12 MB`. */
  get reason(): string | undefined {
    return this.#reason;
  }

  /**
   * Counts a step, and returns `true` if time is up or `bytes` exceeds the memory limit. The clock is not read on every
   * step, because that would cost more than most steps. The number of steps between readings is adjusted as the search
   * runs, because a single step of a user's model can be very slow.
   */
  isExceeded(bytes = 0): boolean {
    if (bytes > this.#limits.memoryBytes && this.#reason === undefined) {
      this.#reason = `out of memory: the search is using ${megabytes(bytes)}`;
      this.#resource = 'memory';
    } else if (this.#reason === undefined && ++this.#steps >= this.#nextReading) {
      const before = this.#lastReading;
      this.isOver();
      const steps = this.#stepsPerReading * (this.#lastReading - before < READING_INTERVAL_MS ? 2 : 0.5);
      this.#stepsPerReading = Math.min(MAX_STEPS_PER_READING, Math.max(1, steps));
      this.#nextReading = this.#steps + this.#stepsPerReading;
    }
    return this.#reason !== undefined;
  }

  /** Reads the clock, and returns `true` if a limit has been reached. */
  isOver(): boolean {
    this.#lastReading = this.#limits.now();
    if (this.#lastReading > this.#limits.deadline) this.#reason ??= 'out of time';
    return this.#reason !== undefined;
  }

  /** Counts a number of cheap steps, and throws if time is up. */
  step(count: number): void {
    this.#steps += count;
    if (this.#steps < this.#nextReading + FAST_STEPS_PER_READING) return;
    this.#nextReading = this.#steps;
    if (this.isOver()) throw new BudgetExceeded(this.reached());
  }

  /** Returns whether an array of this many bytes fits within the memory limit. */
  hasRoomFor(bytes: number): boolean {
    return bytes <= this.#limits.memoryBytes;
  }

  /**
   * Throws if an array of this many bytes would exceed the memory limit. The budget remains usable, so the caller may
   * try a smaller size.
   */
  reserve(bytes: number): void {
    const limit = tooLarge(bytes, this.#limits);
    if (limit !== undefined) throw new BudgetExceeded({ ...this.reached(), limit });
  }

  /**
   * Shortens the deadline for the optional work that remains, such as checking weaker models (see {@link extraBudget}).
   * Call it once the requested result is known.
   */
  startExtraBudget(): void {
    this.#limits = extraBudget(this.#limits, this.#began, EXTRA_MS);
  }

  /** Describes the limit that was reached and the amount of work done by then. */
  reached(): LimitReached {
    return {
      limit: this.#reason ?? 'out of time',
      resource: this.#resource,
      after: `${this.#steps} steps`,
    };
  }
}

class BudgetExceeded extends Error {
  readonly reached: LimitReached;

  constructor(reached: LimitReached) {
    super(whyUnknown(reached));
    this.reached = reached;
  }
}

/**
 * Runs a search and returns its result. If the search's {@link Budget} throws, it returns the result of `otherwise`
 * instead.
 */
export function withinBudget<T>(search: () => T, otherwise: (reached: LimitReached) => T): T {
  try {
    return search();
  } catch (error) {
    if (error instanceof BudgetExceeded) return otherwise(error.reached);
    throw error;
  }
}

/**
 * Returns the limits for optional work after the main check, such as determining which weaker models hold. That work is
 * allowed as much time as the main check took since `began`, but at least `atLeastMs` (both in ms). Without this limit,
 * it could delay the verdict until the deadline.
 */
export function extraBudget<L extends Limits>(limits: L, began: number, atLeastMs: number): L {
  const now = limits.now();
  return { ...limits, deadline: Math.min(limits.deadline, now + Math.max(atLeastMs, now - began)) };
}

/**
 * Returns an out-of-memory message for a {@link LimitReached} if `bytes` exceeds the memory limit, and `undefined`
 * otherwise.
 */
export function tooLarge(bytes: number, { memoryBytes }: Limits): string | undefined {
  return bytes > memoryBytes
    ? `out of memory: the check needs ${megabytes(bytes)}, but the limit is ${megabytes(memoryBytes)},`
    : undefined;
}

/** The state of a check when it reached a limit. */
export interface LimitReached {
  /** A description of the limit, such as `out of time` or `out of memory: the search holds 12 MB`. */
  readonly limit: string;
  /** The resource that ran out. The default is time. */
  readonly resource?: 'time' | 'memory';
  /** How much had been checked by then, such as `8192 of 40000 operations` or `12 of 40 keys`. */
  readonly after: string;
  /** A description of what the check had already proved when it stopped. The default is "nothing". */
  readonly proven?: string | undefined;
  readonly advice?: string;
}

/**
 * Formats the reason for an `unknown` verdict after a limit was reached. It says how far the check got, what it proved,
 * and what to try next.
 */
export function whyUnknown({
  limit,
  resource = 'time',
  after,
  proven = 'nothing',
  advice,
}: LimitReached): string {
  advice ??= `more ${resource}, or a shorter history`;
  return `${limit} after ${after}. Proven so far: ${proven}. Try ${advice}.`;
}

function megabytes(bytes: number): string {
  return bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${Math.ceil(bytes / 1e6)} MB`;
}
