import { lastOutputLines } from './last-output.ts';

/** Unless the user has set a limit, a process that is not ready is given up when it has printed nothing new for this long. */
export const QUIET_SECONDS = 60;
/** The output is first read and shown after this time, and then shown at most at this interval. */
const REPORT_MS = 15_000;
const READ_MS = 3000;
const SHOWN_LINES = 6;

/**
 * Follows the output of a process while Labrys waits for it. A process that starts slowly prints new lines. One that is stuck prints
 * nothing, or the same lines again and again with other times and numbers.
 */
export class OutputWatch {
  readonly #read: () => readonly string[];
  readonly #seen = new Set<string>();
  #readAtMs = REPORT_MS;
  #showAtMs = 0;
  #newAtMs = 0;
  #unshown: readonly string[] = [];

  /** @param read returns the last lines of the output. */
  constructor(read: () => readonly string[]) {
    this.#read = read;
  }

  /**
   * Call this regularly with the time since the wait began. Returns the lines to print, which are none unless there is new output.
   *
   * @param what begins the first line.
   */
  report(waitedMs: number, what: string): readonly string[] {
    if (waitedMs >= this.#readAtMs) {
      const [lines, before, isFirst] = [this.#read(), this.#seen.size, this.#readAtMs === REPORT_MS];
      this.#readAtMs = waitedMs + READ_MS;
      for (const line of lines) this.#seen.add(line.replaceAll(/\w*\d\w*/g, '0'));
      if (this.#seen.size > before) this.#unshown = lines.slice(-SHOWN_LINES);
      if (this.#seen.size > before && !isFirst) this.#newAtMs = waitedMs;
    }
    if (this.#unshown.length === 0 || waitedMs < this.#showAtMs) return [];
    const lines = lastOutputLines(what, this.#unshown);
    [this.#unshown, this.#showAtMs] = [[], waitedMs + REPORT_MS];
    return lines;
  }

  /** For how long there has been no new line, in seconds. */
  quietSeconds(waitedMs: number): number {
    return (waitedMs - this.#newAtMs) / 1000;
  }
}
