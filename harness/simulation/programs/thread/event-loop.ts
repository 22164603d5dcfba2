/** Plays libuv's event loop: timers, events, completions, immediates and closed handles, in this order. */
import type { Event } from '../protocol.ts';
import type { Replacements } from './bindings.ts';
import { builtin, internalBinding, type Internal } from './internals.ts';
import { clock, queued, requests, run, waitUntil } from './kernel.ts';

/** A program that always has something to do gets so many iterations in a turn, which then takes {@link BUSY_MS}. */
const MAX_ITERATIONS = 100;
const BUSY_MS = 1;
/** Virtual times are sums of fractions, so a turn may begin the smallest fraction before it is due. */
const ROUNDING_MS = 1e-6;

const { immediateInfo, timeoutInfo, timerInfo } = internalBinding('timers');
const { processImmediate, processTimers } = builtin('internal/timers').getTimerCallbacks(
  (process as Internal)._tickCallback,
);
/** The fields of `immediateInfo`. */
const [COUNT, REFERENCED, OUTSTANDING] = [0, 1, 2];

/** When the first timer is due, in whole ms of the monotonic clock. */
let timerDue = Infinity;
const loopTime = (): number => Math.floor(clock.monotonic + ROUNDING_MS);

export const timers: Replacements = {
  timers: () => ({
    getLibuvNow: loopTime,
    scheduleTimer: (ms: number) => void (timerDue = loopTime() + Math.max(1, ms)),
    toggleTimerRef: () => {},
    toggleImmediateRef: () => {},
  }),
};

/**
 * Run the program until it has nothing left to wait for. The thread never returns to its real event loop.
 *
 * @param hasHandles whether an open handle keeps the program running
 */
export function runEventLoop(onEvent: (event: Event) => void, hasHandles: () => boolean): void {
  const hasCallbacks = (): boolean => queued.completed.length + queued.closed.length > 0;
  const isAlive = (): boolean =>
    (timeoutInfo ?? timerInfo)[0] > 0 ||
    immediateInfo[REFERENCED] > 0 ||
    hasCallbacks() ||
    requests.size > 0 ||
    hasHandles();
  let events: readonly Event[] = [];
  for (let iterations = 1; ; iterations++) {
    if (timerDue <= loopTime()) runTimers();
    for (const event of events) onEvent(event);
    events = [];
    for (const callback of queued.completed.splice(0)) callback();
    if (immediateInfo[COUNT] > 0)
      do run(processImmediate);
      while (immediateInfo[OUTSTANDING]);
    for (const callback of queued.closed.splice(0)) callback();
    if (!isAlive()) run(() => process.emit('beforeExit', Number(process.exitCode ?? 0)));
    if (!isAlive()) return;
    const isBusy = immediateInfo[COUNT] > 0 || hasCallbacks();
    if (isBusy && iterations < MAX_ITERATIONS) continue;
    events = waitUntil(isBusy ? Math.min(timerDue, clock.monotonic + BUSY_MS) : timerDue);
    iterations = 0;
  }
}

function runTimers(): void {
  /** When the next timer is due: 0 if there is none, and negative if it is unreferenced. Undefined after an exception. */
  let next: number | undefined;
  while (next === undefined)
    run(() => {
      next = processTimers(loopTime()) as number;
      timerDue = next === 0 ? Infinity : Math.max(loopTime() + 1, Math.abs(next));
    });
}
