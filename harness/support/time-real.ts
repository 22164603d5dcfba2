import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, getPriority, loadavg } from 'node:os';
import type { Time } from '../time.ts';

/** Returns a `Time` that is based on this machine's monotonic clock, so setting the system clock does not affect it. */
export function realTime(): Time {
  let began = performance.now();
  const [ownSlowdown, idleShare] = [ownSlowdownMeter(), idleShareMeter()];
  const after: Time['after'] = (ms, then) => {
    // A deadline may have passed already, and Node prints a warning for a negative delay.
    const timer = setTimeout(then, Math.max(0, ms));
    return { cancel: () => clearTimeout(timer) };
  };
  return {
    now: () => Math.round((performance.now() - began) * 1e6),
    restart() {
      const before = began;
      began = performance.now();
      return Math.round((began - before) * 1e6);
    },
    // The load average does not show that a control group has used up its quota, so this process's own experience
    // counts too.
    slowdown: () =>
      Math.max(ownSlowdown(), slowdownFromLoad(loadavg()[0] ?? 0, availableParallelism(), idleShare())),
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
/** A machine is not short of CPU time while its cores are idle for at least this share of the time. */
const IDLE_ENOUGH = 0.25;

/**
 * Returns how many processes share each core, according to the load average. That average lags by a minute, and
 * counts every thread that wakes up briefly, so the result is also limited by how much time the cores have to spare.
 */
export const slowdownFromLoad = (load: number, processors: number, idleShare: number): number =>
  Math.max(1, Math.min(load / processors, IDLE_ENOUGH / Math.max(0, idleShare)));

/**
 * Returns a function that tells which share of the time the machine's cores have recently been idle, or 0 if unknown. The
 * time of programs with a low priority counts as idle, because they give way, unless this process has a low priority too.
 */
export function idleShareMeter(): () => number {
  let before: { readonly at: number; readonly idleMs: number } | undefined;
  let share = 0;
  return () => {
    const at = performance.now();
    if (before && at < before.at + METER_MS) return share;
    const cores = cpus();
    const isNice = getPriority() > 0;
    const idleMs = cores.reduce(
      (sum, { times }) => sum + (times.idle + (isNice ? 0 : times.nice)) / cores.length,
      0,
    );
    if (before) share = (idleMs - before.idleMs) / (at - before.at);
    before = { at, idleMs };
    return share;
  };
}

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
