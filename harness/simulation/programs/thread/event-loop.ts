/** Plays libuv's event loop: timers, events, completions, immediates and closed handles, in this order. */
import type { Event } from '../protocol.ts';
import type { Replacements } from './bindings.ts';
import { builtin, internalBinding, type Internal } from './internals.ts';
import { clock, hasEnded, messages, queued, requests, run, waitUntil } from './kernel.ts';
import { kernelFraction } from './random.ts';
import { joinData } from './sockets.ts';

/** A program that always has something to do gets so many iterations in a turn, which then takes {@link BUSY_MS}. */
const MAX_ITERATIONS = 100;
const BUSY_MS = 1;
/** The share of the iterations that end a turn early, so that timers and events may come before an immediate. */
const SLOW_ITERATIONS = 0.05;
/** Virtual times are sums of fractions, so a turn may begin the smallest fraction before it is due. */
const ROUNDING_MS = 1e-6;

const binding = internalBinding('timers');
/** With the native functions, which are replaced later. */
const { immediateInfo, timeoutInfo, timerInfo, setupTimers, toggleImmediateRef } = binding;
const { getTimerCallbacks, immediateQueue, timerListMap, TIMEOUT_MAX } = builtin('internal/timers');
const { clearImmediate, clearTimeout } = builtin('timers');
const { processImmediate, processTimers } = getTimerCallbacks((process as Internal)._tickCallback);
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

/** Work that yields whenever the thread's real event loop must run one iteration. */
export type RealIterations<T> = Generator<void, T, void>;

/**
 * Run `work`. It continues where the real loop would run the immediates, which is after those of Node's C++ code. The real loop has
 * no timers and no sockets, so nothing else happens in it.
 */
export function drive(work: RealIterations<void>): void {
  const proceed = (): void => {
    builtin('internal/async_hooks').clearAsyncIdStack();
    work.next();
    immediateInfo[COUNT]++;
    immediateInfo[REFERENCED]++;
    toggleImmediateRef.call(binding, true);
  };
  const onImmediates = (): void => {
    immediateInfo[COUNT]--;
    immediateInfo[REFERENCED]--;
    proceed();
  };
  setupTimers.call(binding, onImmediates, () => 0);
  proceed();
}

/** Whether Node's C++ code has scheduled work, such as the writes of HTTP/2. It is counted with the referenced immediates. */
function hasNativeImmediates(): boolean {
  let count = immediateInfo[REFERENCED] as number;
  for (let next = immediateQueue.head; next !== null && count > 0; next = next._idleNext)
    if (next.hasRef()) count--;
  return count > 0;
}

/**
 * Run the program until it has nothing left to wait for, or has been killed.
 *
 * @param hasHandles whether an open handle keeps the program running
 */
export function* runEventLoop(
  onEvent: (event: Event) => void,
  hasHandles: () => boolean,
): RealIterations<'ended' | 'killed'> {
  const hasCallbacks = (): boolean => queued.completed.length + queued.closed.length > 0 || messages.areDue;
  const isAlive = (): boolean =>
    (timeoutInfo ?? timerInfo)[0] > 0 ||
    immediateInfo[REFERENCED] > 0 ||
    hasCallbacks() ||
    requests.size > 0 ||
    hasHandles();
  let events: readonly Event[] = [];
  for (let iterations = 1; ; iterations++) {
    if (timerDue <= loopTime()) runTimers();
    for (const event of joinData(events)) onEvent(event);
    events = [];
    for (const callback of queued.completed.splice(0)) callback();
    if (messages.areDue) {
      messages.areDue = false;
      // A port that closes in the first iteration reports it after the immediates.
      yield;
      yield;
    }
    if (hasNativeImmediates()) yield;
    if (immediateInfo[COUNT] > 0)
      do run(processImmediate);
      while (immediateInfo[OUTSTANDING]);
    for (const callback of queued.closed.splice(0)) callback();
    if (!isAlive()) run(() => process.emit('beforeExit', Number(process.exitCode ?? 0)));
    if (hasEnded()) return 'killed';
    if (!isAlive()) return 'ended';
    const isBusy = immediateInfo[COUNT] + immediateInfo[REFERENCED] > 0 || hasCallbacks();
    if (isBusy && iterations < MAX_ITERATIONS && kernelFraction() >= SLOW_ITERATIONS) continue;
    events = waitUntil(isBusy ? Math.min(timerDue, clock.monotonic + BUSY_MS) : timerDue);
    if (hasEnded()) return 'killed';
    iterations = 0;
  }
}

/** The timers of `fetch` count calls of one real timer, two in a second, and wait for 300 s at most. */
const MAX_TICKS = 1000;

/** Cancel all timers and immediates of a program that was killed. Those of `fetch` run to their end. Returns false if some remain. */
export function dropTimers(): boolean {
  const all: Internal[] = [];
  for (const list of Object.values<Internal>(timerListMap))
    for (let timer = list._idleNext; timer !== list; timer = timer._idleNext) all.push(timer);
  for (const timer of all) if (timer.hasRef() || timer._onTimeout?.name !== 'onTick') clearTimeout(timer);
  for (let ticks = 0; ticks < MAX_TICKS && timerDue < Infinity; ticks++) {
    clock.monotonic += TIMEOUT_MAX;
    runTimers();
  }
  while (immediateQueue.head !== null) clearImmediate(immediateQueue.head);
  return timerDue === Infinity && !hasNativeImmediates();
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
