import { launchersRun } from './launchers.ts';

/**
 * Handles Ctrl-C. The first one stops the load, heals all faults, checks the history, and removes the
 * cluster. The second one skips the check. Nothing is left behind in either case, so a third one has no
 * effect.
 */
export interface Interrupts extends Disposable {
  /**
   * Aborted by the first Ctrl-C, SIGTERM or SIGHUP, or if npx or npm, which started this process, was killed.
   * Neither that nor a closed terminal may leave a cluster behind.
   */
  readonly stop: AbortSignal;
  /** Aborted by the second one. */
  readonly abandon: AbortSignal;
}

const launcherCheckMs = 1000;
const duplicateMs = 300;
/** The terminal prints `^C` at the cursor, and the message overwrites it. */
const start = process.stderr.isTTY ? '\r' : '';

export function interrupts(print: (line: string) => void): Interrupts {
  const stop = new AbortController();
  const abandon = new AbortController();
  let first = 0;
  const onSignal = (): void => {
    // npm forwards a signal that the terminal has also sent to this process. Both are one Ctrl-C.
    if (stop.signal.aborted && performance.now() - first < duplicateMs) return;
    if (!stop.signal.aborted) {
      print(
        `${start}Interrupted: healing faults and checking the history. Press Ctrl-C again to skip the check.`,
      );
      first = performance.now();
      stop.abort(new Error('interrupted'));
    } else if (!abandon.signal.aborted) {
      print(`${start}Interrupted again: removing the cluster. The history is kept.`);
      abandon.abort(new Error('interrupted'));
    }
  };
  // The kernel, the shell and npm each report a closed terminal, at different times. Nobody can press Ctrl-C there again.
  const onHangup = (): void => {
    if (!stop.signal.aborted) onSignal();
  };
  const handlers = { SIGINT: onSignal, SIGTERM: onSignal, SIGHUP: onHangup } as const;
  for (const [signal, handler] of Object.entries(handlers)) process.on(signal, handler);
  const launchers = (process.env['LABRYS_DIES_WITH'] ?? '').split(' ').filter(Boolean).map(Number);
  const watch = setInterval(() => {
    if (launchersRun(launchers)) return;
    clearInterval(watch);
    onHangup();
  }, launcherCheckMs).unref();
  return {
    stop: stop.signal,
    abandon: abandon.signal,
    [Symbol.dispose]: () => {
      clearInterval(watch);
      for (const [signal, handler] of Object.entries(handlers)) process.off(signal, handler);
    },
  };
}
