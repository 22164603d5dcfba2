import { readFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import type { Time } from '../time.ts';

/** Returns a `Time` that is based on this machine's monotonic clock, so setting the system clock does not affect it. */
export function realTime(): Time {
  let began = performance.now();
  const ownSlowdown = ownSlowdownMeter();
  const after: Time['after'] = (ms, then) => {
    const timer = setTimeout(then, ms);
    return { cancel: () => clearTimeout(timer) };
  };
  return {
    now: () => Math.round((performance.now() - began) * 1e6),
    restart() {
      const before = began;
      began = performance.now();
      return Math.round((began - before) * 1e6);
    },
    // The load average is the number of runnable processes over the last minute. It reacts slowly, and does not show
    // that a control group has used up its quota, so this process's own experience counts too.
    slowdown: () => Math.max(ownSlowdown(), (loadavg()[0] ?? 0) / availableParallelism()),
    after,
    sleep: (ms, signal) =>
      new Promise((resolve, reject) => {
        // The abort reason can be of any type, because the caller chooses it.
        const wake = (): void => (timer.cancel(), reject(signal?.reason as Error));
        const timer = after(ms, () => (signal?.removeEventListener('abort', wake), resolve()));
        if (signal?.aborted) wake();
        else signal?.addEventListener('abort', wake, { once: true });
      }),
  };
}

const METER_MS = 900;

/**
 * Returns a function that estimates how many times longer this thread has recently needed for its work than it would on
 * an idle machine. The estimate is 1 unless the thread spent half of the time waiting for a CPU core, and also if the
 * operating system does not report that.
 */
function ownSlowdownMeter(): () => number {
  let before: { readonly at: number; readonly ranNs: number; readonly waitedNs: number } | undefined;
  let slowdown = 1;
  return () => {
    const at = performance.now();
    if (before && at < before.at + METER_MS) return slowdown;
    let fields: number[];
    try {
      fields = readFileSync('/proc/thread-self/schedstat', 'utf8').split(' ').map(Number);
    } catch {
      return 1;
    }
    const [ranNs = 0, waitedNs = 0] = fields;
    if (before) {
      const [ran, waited] = [ranNs - before.ranNs, waitedNs - before.waitedNs];
      slowdown = ran > 0 && waited >= ((at - before.at) * 1e6) / 2 ? 1 + waited / ran : 1;
    }
    before = { at, ranNs, waitedNs };
    return slowdown;
  };
}
