import { formatDuration } from '../../report/format.ts';
import { MAX_TIMER_MS } from '../../support/duration.ts';

/** The fraction of the budget that is reserved for writing the final reports, and an upper limit on that time. */
const REPORTS = { share: 0.05, maxMs: 10_000 };
/**
 * How much of the time budget is reserved for winding down, during which interrupted runs check their histories and
 * remove their clusters. Winding down comes just before the reports are written.
 */
const WIND_DOWN = { share: 0.2, maxMs: 10_000 };
/**
 * A simulated test first tries many seeds in memory, and then reruns one of them to record it. The rerun is assumed to
 * take this many times as long as the slowest simulation, because a recorded run also starts a new process, checks more
 * models and writes a report.
 */
const RECORDING_MARGIN = 3;

/** The time until each signal of a {@link NightBudget} fires, in milliseconds. It is negative once the signal has fired. */
export interface TimeLeft {
  readonly untilSpentMs: number;
  readonly untilOverdueMs: number;
}

/** Returns the time that is left of a budget of `budgetMs`, which may be infinite, after `elapsedMs`. */
export function timeLeft(budgetMs: number, elapsedMs: number): TimeLeft {
  const reserved = ({ share, maxMs }: typeof REPORTS): number => Math.min(share * budgetMs, maxMs);
  const untilOverdueMs = budgetMs - reserved(REPORTS) - elapsedMs;
  return { untilSpentMs: untilOverdueMs - reserved(WIND_DOWN), untilOverdueMs };
}

/**
 * Returns the time that is left for trying new seeds, in milliseconds. Some time is reserved, because each test that
 * was simulated in memory still needs one recorded run at the end, and these runs share the processors.
 *
 * @param longestMs the duration of the slowest simulation of each such test.
 */
export function timeForSeeds(left: TimeLeft, longestMs: readonly number[], processors: number): number {
  const sideBySideMs = longestMs.reduce((sum, ms) => sum + ms, 0) / processors;
  const recordingMs = RECORDING_MARGIN * Math.max(sideBySideMs, ...longestMs);
  return Math.min(left.untilSpentMs, left.untilOverdueMs - recordingMs);
}

/**
 * Returns how much of `remainingMs` the first seed of a simulated test may take. The other tests need their share, and
 * at least half is kept because it is not yet known how long it will take to record a run of this test.
 */
export const timeForFirstSeed = (remainingMs: number, tests: number, processors: number): number =>
  remainingMs / Math.max(2, tests / processors);

/** What is known about the time that another seed of a test will take. */
export type SeedCost =
  /** A test on real nodes. `lastMs` is the duration of its latest run, or `undefined` if it has never run. */
  | { readonly kind: 'real'; readonly lastMs: number | undefined }
  /** A simulated test or swarm. `lastMs` is the duration of its latest simulation, or 0 if none has finished. */
  | { readonly kind: 'simulation' | 'swarm'; readonly lastMs: number };

/** Returns whether a test may start with another seed if `remainingMs` are left for new seeds. */
export function fitsAnotherSeed(remainingMs: number, { kind, lastMs }: SeedCost): boolean {
  // A new test is not repeated until its first run has ended, because its duration is unknown until then.
  if (kind === 'real') return remainingMs > (lastMs ?? Infinity);
  // Do not simulate a second seed until the simulation of the first has finished, because the two would slow each other
  // down on a busy machine. Swarms are exempt, because simulating even one seed of a swarm takes too long to wait for.
  return remainingMs > lastMs && (lastMs > 0 || kind === 'swarm');
}

/**
 * The time limit of a nightly run, counted from the start of this process. The abort signals `spent` and `overdue` both
 * fire before the limit is reached:
 *
 * ```
 * start ──── tests ──── spent ── wind-down ── overdue ── reports ── limit
 * ```
 */
export class NightBudget implements TimeLeft {
  /** The length of the budget in milliseconds, or infinity if the nightly run has no budget. */
  readonly ms: number;
  /** Aborted when no more tests may start. Runs that are in progress then stop as they would after Ctrl-C. */
  readonly spent: AbortSignal;
  /** Aborted when only the time for the reports is left. Any remaining processes are then killed. */
  readonly overdue: AbortSignal;

  constructor(ms = Infinity) {
    this.ms = ms;
    this.spent = abortedAfter(this.untilSpentMs);
    this.overdue = abortedAfter(this.untilOverdueMs);
  }

  get isLimited(): boolean {
    return this.ms < Infinity;
  }

  get untilSpentMs(): number {
    return timeLeft(this.ms, performance.now()).untilSpentMs;
  }

  get untilOverdueMs(): number {
    return timeLeft(this.ms, performance.now()).untilOverdueMs;
  }

  /** The sentence that is reported for a test that ran out of time. */
  get tooShort(): string {
    return `${this.#ended} before this test had a verdict. Give the nightly run a longer --budget, or the test a shorter --time.`;
  }

  /**
   * Returns the sentence that reports an unconfirmed violation. Such a violation was found by simulating in memory, but
   * there was no time left to confirm it with a separate run.
   */
  unconfirmed(violation: string, command: string): string {
    return `${this.#ended} before this violation was confirmed: ${violation} To confirm it, run: ${command}`;
  }

  get #ended(): string {
    return `The nightly run’s budget of ${formatDuration(this.ms / 1000)} ran out`;
  }
}

const abortedAfter = (ms: number): AbortSignal =>
  ms > MAX_TIMER_MS ? new AbortController().signal : AbortSignal.timeout(Math.max(0, Math.ceil(ms)));
