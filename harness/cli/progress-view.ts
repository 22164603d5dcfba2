import { createRequire } from 'node:module';
// The global `performance` is not available while a simulation is running.
import { performance } from 'node:perf_hooks';
import { styleText } from 'node:util';
import { escapeControls } from 'knossos-js/results';
import type * as LogUpdate from 'log-update';
import { enterNamespace, insideNamespace } from '../provision/local/enter-namespace.ts';
import { printError } from '../support/output.ts';
import { currentWait } from '../support/waiting.ts';
import type { Observer, Progress } from '../run/run-test.ts';
import { breakSilence, briefWaitMs, endLoading, silence } from './loading.ts';
import { masked } from '../support/secrets.ts';

/**
 * Shows the progress of a run on stderr. On a terminal it shows a live view, and otherwise it prints a line every ten
 * seconds. While a run is being prepared, it says what Labrys is waiting for (see {@link currentWait}). With `--quiet`,
 * nothing is shown.
 */
export interface ProgressView extends Observer, AsyncDisposable {
  /** Prints a line that stays above the live view. */
  print(line: string): void;
  update(now: Progress): void;
  /** Removes the live view after the run has ended. */
  clear(): void;
}

export async function openProgressView(options: { readonly quiet: boolean }): Promise<ProgressView> {
  if (options.quiet)
    return { print: () => {}, update: () => {}, clear: () => {}, [Symbol.asyncDispose]: async () => {} };
  return process.stderr.isTTY ? terminalView() : lineView();
}

/**
 * Restarts Labrys in new namespaces, as {@link enterNamespace} does. The new process must load the same modules again
 * before it can print anything, so the view says what is happening if loading them was slow.
 */
export function restartInNamespaces(view: ProgressView): void {
  if (insideNamespace()) return;
  const loadedMs = performance.now();
  view.clear();
  if (loadedMs >= briefWaitMs) view.print(describeWait('Labrys to load', loadedMs));
  enterNamespace();
}

const describeWait = (what: string, ms: number): string =>
  `waiting for ${what} (${Math.round(ms / 1000)} s so far)`;

const print = (line: string): void => printError(`${line}\n`);

const lineSeconds = 10;

/**
 * Calls `show` twice a second, until the result is disposed. If Labrys has been waiting for at least `leastMs`
 * milliseconds, the argument describes the wait.
 */
function watchWaits(leastMs: number, show: (line: string | undefined) => void): Disposable {
  const timer = setInterval(() => {
    const { what, since } = currentWait() ?? { what: '', since: Infinity };
    const ms = performance.now() - since;
    show(ms < leastMs ? undefined : describeWait(what, ms));
  }, 500).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/**
 * Creates the view for a log.
 *
 * @param silentMs How long the log stays silent during a wait. The default leaves time for a late timer.
 */
export function lineView(silentMs = 0.7 * lineSeconds * 1000): ProgressView {
  let next = 0;
  // Once the command has something to say, it has loaded.
  const clear = (): void => {
    endLoading();
    breakSilence();
  };
  const printNow = (line: string): void => {
    clear();
    print(line);
  };
  const waits = watchWaits(0, (line) => {
    if (line === undefined || silence() < silentMs) return;
    breakSilence();
    print(line);
  });
  return {
    print: printNow,
    update: (now) => {
      // Print a progress line at regular intervals. Also print one if the elapsed time has jumped backward, which
      // happens when the next test of a swarm starts at 0 s.
      if (now.seconds < next && now.seconds >= next - lineSeconds - 1) return;
      next = now.seconds + lineSeconds;
      printNow(progressLine(now));
    },
    clear,
    [Symbol.asyncDispose]: async () => {
      endLoading();
      waits[Symbol.dispose]();
    },
  };
}

/**
 * Creates the live view for a terminal. Output from Labrys, plug-ins and Node appears above the view and stays there.
 * To redraw the view, the log-update package erases the last lines on the screen without checking what they contain.
 * The view is therefore removed before any other output is written, and restored afterward.
 */
function terminalView(): ProgressView {
  // Lines from another thread would damage the live view.
  endLoading();
  const terminal = Object.create(process.stderr, {
    write: { value: process.stderr.write.bind(process.stderr) },
  }) as typeof process.stderr;
  // The package takes a tenth of a second to load, and only a terminal needs it.
  const { createLogUpdate } = createRequire(import.meta.url)('log-update') as typeof LogUpdate;
  const update = createLogUpdate(terminal, { showCursor: true });
  let shown = '';
  const hide = (): void => update.clear();
  const show = (): void => {
    if (shown) update(shown);
  };
  const hooks = new DisposableStack();
  for (const output of [process.stdout, process.stderr].filter(({ isTTY }) => isTTY)) {
    const { write } = output;
    output.write = (...args: unknown[]) => {
      hide();
      const result = Reflect.apply(write, output, args) as boolean;
      // Make sure that the view starts on a new line.
      if (/[^\n]$/.test(String(args[0]))) terminal.write('\n');
      show();
      return result;
    };
    hooks.defer(() => (output.write = write));
  }
  // Node bypasses the stdout and stderr streams when it prints warnings and uncaught errors, so listen for these events
  // and hide the live view when they occur.
  process.prependListener('warning', hide).on('warning', show).on('uncaughtExceptionMonitor', hide);
  hooks.defer(() => process.off('warning', hide).off('warning', show).off('uncaughtExceptionMonitor', hide));
  const clear = (): void => {
    shown = '';
    hide();
  };
  let updatedAt = -Infinity;
  let shownWait: string | undefined;
  hooks.use(
    watchWaits(briefWaitMs, (line) => {
      // If tests run side by side, the progress of one matters more than the start of another.
      if (performance.now() - updatedAt < briefWaitMs) return;
      if (line !== undefined) update((shown = shownWait = styleText('dim', `  ${line}`)));
      else if (shown === shownWait) clear();
    }),
  );
  return {
    print,
    update: (now) => {
      updatedAt = performance.now();
      update((shown = progressBlock(now)));
    },
    clear,
    [Symbol.asyncDispose]: async () => {
      hide();
      hooks.dispose();
    },
  };
}

const progressLine = (now: Progress): string =>
  `${elapsed(now)}  ${now.stage}  ${now.ok} ok, ${now.failed} failed, ${now.unknown} unknown` +
  (now.hasViolation ? '  ✗ violation' : '') +
  (now.faults.length > 0 ? `  ⚡ ${now.faults.join(' · ')}` : '') +
  (now.waitingFor.length > 0 ? `  ${waiting(now)}` : '');

/** Describes what the run is waiting for. The text comes from a node, so it is escaped and truncated. */
function waiting({ waitingFor: [first = '', ...others] }: Progress): string {
  const more = others.length > 0 ? ` (and ${others.length} more)` : '';
  return `waiting for ${escapeControls(masked(first)).slice(0, 120)}${more}`;
}

function progressBlock(now: Progress): string {
  const faults =
    now.faults.length > 0
      ? styleText('yellow', `⚡ ${now.faults.join(' · ')}`)
      : styleText('dim', 'no active faults');
  const counts = [
    styleText('green', `${now.ok} ok`),
    `${now.failed} failed`,
    styleText(now.unknown > 0 ? 'yellow' : 'dim', `${now.unknown} unknown`),
    styleText('dim', `${now.underWay} in flight, ${Math.round(now.ok / Math.max(1, now.seconds))} ok/s`),
    ...(now.hasViolation ? [styleText('red', '✗ violation')] : []),
  ];
  const keys = styleText('dim', 'Ctrl-C: stop early');
  const stage = now.waitingFor.length > 0 ? `${now.stage}, ${waiting(now)}` : now.stage;
  return `\n  ${elapsed(now)}  ${stage}\n  ${counts.join('   ')}\n  ${faults}\n  ${keys}\n`;
}

const elapsed = ({ seconds }: Progress): string => `${seconds.toFixed(0).padStart(4)} s`;
