/**
 * Simulates libuv's event loop. Each iteration handles timers, events, completed requests, immediates and closed
 * handles, in that order.
 */
import type { Event } from '../protocol.ts';
import type { Replacements } from './bindings.ts';
import { builtin, internalBinding, type Internal } from './internals.ts';
import { clock, hasEnded, messages, queued, requests, run, waitUntil } from './kernel.ts';
import { kernelFraction } from './random.ts';
import { joinData } from './sockets.ts';

/**
 * A program that is always busy must yield to the simulation after this many event loop iterations. Virtual time then
 * advances by {@link BUSY_MS}.
 */
const MAX_ITERATIONS = 100;
const BUSY_MS = 1;
/**
 * After each event loop iteration, the program yields to the simulation with this probability, even if it has more work
 * to do. This allows timers and events to run before a pending `setImmediate` callback.
 */
const SLOW_ITERATIONS = 0.05;
/**
 * A tolerance for rounding errors. Virtual times are floating-point sums, so a program may be woken very slightly
 * before its timer is due.
 */
const ROUNDING_MS = 1e-6;

const binding = internalBinding('timers');
/** Capture the native functions now, because they are replaced later. */
const { immediateInfo, timeoutInfo, timerInfo, setupTimers, toggleImmediateRef } = binding;
const { getTimerCallbacks, immediateQueue, timerListMap, TIMEOUT_MAX } = builtin('internal/timers');
const { clearImmediate, clearTimeout } = builtin('timers');
const { processImmediate, processTimers } = getTimerCallbacks((process as Internal)._tickCallback);
/** The indexes of the fields in `immediateInfo`. */
const [COUNT, REFERENCED, OUTSTANDING] = [0, 1, 2];

/** The time at which the next timer is due, in whole milliseconds on the monotonic clock. */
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

/** A generator that yields whenever it needs the thread's real event loop to run one iteration. */
export type RealIterations<T> = Generator<void, T, void>;

/**
 * Runs the generator `work` on the thread's real event loop. Each time `work` yields, the real loop runs one iteration.
 * `work` resumes in the phase for `setImmediate` callbacks, after the callbacks that Node's C++ code has queued. The
 * real loop has no timers or sockets, so nothing else happens in it.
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

/**
 * Returns true if Node's C++ code has scheduled work, such as HTTP/2 writes. Node counts such work together with the
 * pending `setImmediate` callbacks, so it is detected by subtracting those callbacks from the total.
 */
function hasNativeImmediates(): boolean {
  let count = immediateInfo[REFERENCED] as number;
  for (let next = immediateQueue.head; next !== null && count > 0; next = next._idleNext)
    if (next.hasRef()) count--;
  return count > 0;
}

/**
 * Runs the program's event loop until it has nothing left to wait for or the program is killed.
 *
 * @param hasHandles Returns whether an open handle is keeping the program alive.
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
      // Let the real event loop deliver the pending messages. This takes two iterations, because if a message port
      // closes during the first iteration, its `close` event is emitted only after this generator has resumed.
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

/**
 * The maximum number of times to fire the internal timer of `fetch`. `fetch` implements its timeouts by counting the
 * ticks of that timer, which fires twice a second. The longest timeout is 300 s, so this many ticks make every timeout
 * expire.
 */
const MAX_TICKS = 1000;

/**
 * Cancels all timers and immediates of a program that was killed. The internal timers of `fetch` are an exception, and
 * are fired repeatedly until they expire. Returns false if any timers remain.
 */
export function dropTimers(): boolean {
  for (const timer of pendingTimers())
    if (timer.hasRef() || timer._onTimeout?.name !== 'onTick') clearTimeout(timer);
  for (let ticks = 0; ticks < MAX_TICKS && timerDue < Infinity; ticks++) {
    clock.monotonic += TIMEOUT_MAX;
    runTimers();
  }
  while (immediateQueue.head !== null) clearImmediate(immediateQueue.head);
  return timerDue === Infinity && !hasNativeImmediates();
}

export function pendingTimers(): readonly Internal[] {
  const all: Internal[] = [];
  for (const list of Object.values<Internal>(timerListMap))
    for (let timer = list._idleNext; timer !== list; timer = timer._idleNext) all.push(timer);
  return all;
}

function runTimers(): void {
  /**
   * The time at which the next timer is due. It is 0 if there is no timer, negative if the timer is unreferenced, and
   * undefined if a callback threw an exception.
   */
  let next: number | undefined;
  while (next === undefined)
    run(() => {
      next = processTimers(loopTime()) as number;
      timerDue = next === 0 ? Infinity : Math.max(loopTime() + 1, Math.abs(next));
    });
}
