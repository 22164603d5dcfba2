/**
 * Says that Labrys is still loading. Node runs no timer while it loads modules, which can take a quarter of a minute on
 * a busy machine, so the lines are printed by another thread. This file is loaded first, and must import nothing else
 * from Labrys.
 */
// The global `performance` is not available while a simulation is running.
import { performance } from 'node:perf_hooks';
import { Worker } from 'node:worker_threads';

/** How long a wait must last before it is worth showing. */
export const briefWaitMs = 2000;

/**
 * When the latest line was printed, in milliseconds since the process started. This process may have replaced one that
 * was silent for up to {@link briefWaitMs}. See `restartInNamespaces` in progress-view.ts.
 */
const printedAt = new Float64Array(new SharedArrayBuffer(8)).fill(-briefWaitMs);
let thread: Worker | undefined;

const THREAD = `
const { printedAt, silentMs } = require('node:worker_threads').workerData;
setInterval(() => {
  const now = performance.now();
  if (now - printedAt[0] < silentMs) return;
  printedAt[0] = now;
  require('node:fs').writeSync(2, 'waiting for Labrys to load (' + Math.round(now / 1000) + ' s so far)\\n');
}, 250);`;

/**
 * Prints a line on stderr whenever nothing has been printed for `silentMs` milliseconds, until {@link endLoading} is
 * called. The default is longer than the silence that the progress view allows, so that the thread speaks only if the
 * view cannot.
 */
export function beginLoading(silentMs = 8000): void {
  thread = new Worker(THREAD, { eval: true, execArgv: [], env: {}, workerData: { printedAt, silentMs } });
  // If stderr is closed, there is nobody to tell.
  thread.on('error', () => {}).unref();
}

export function endLoading(): void {
  void thread?.terminate();
  thread = undefined;
}

/** Returns how long stderr has been silent, in milliseconds. */
export const silence = (): number => performance.now() - (printedAt[0] as number);

/** Records that a line is being printed. */
export const breakSilence = (): void => void printedAt.fill(performance.now());
