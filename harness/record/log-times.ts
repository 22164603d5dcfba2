import { appendFileSync, readdirSync, statSync, watch, type FSWatcher } from 'node:fs';
import { join } from 'node:path';
import type { Time } from '../time.ts';

/** How often the size of a growing log is checked, which determines the precision of the recorded times. */
const intervalMs = 50;
/** How often all logs are checked, which finds new services and changes that the file system does not report. */
const scanMs = 1000;

/**
 * Records the times at which nodes write to their logs. Whenever a node's log has grown, a line with the lengths of its
 * logs is appended to `nodes/<node>/times.jsonl`. The logs themselves are not modified or redirected. Only file sizes
 * are read, so the cost does not depend on the amount of output. A quiet log is watched instead of polled.
 */
export function followLogs(folder: string, nodes: readonly string[], time: Time): Disposable {
  const logs = new Map<string, FollowedLog>();
  const recordAll = (): void => {
    for (const name of [...nodes, ...otherServicesIn(folder, nodes)]) {
      const log = logs.get(name) ?? new FollowedLog(join(folder, 'nodes', name), time);
      logs.set(name, log);
      log.recordGrowth();
    }
  };
  const timer = setInterval(recordAll, scanMs).unref();
  recordAll();
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      recordAll();
      for (const log of logs.values()) log.stop();
    },
  };
}

/** Returns the compose services that are not nodes but have an output directory in the run's directory. */
export function otherServicesIn(folder: string, nodes: readonly string[]): readonly string[] {
  try {
    const entries = readdirSync(join(folder, 'nodes'), { withFileTypes: true });
    return entries.flatMap((entry) => (entry.isDirectory() && !nodes.includes(entry.name) ? entry.name : []));
  } catch {
    // The directory does not exist, because nothing has been started yet.
    return [];
  }
}

class FollowedLog {
  readonly #logs: readonly string[];
  readonly #times: string;
  readonly #time: Time;
  readonly #watchers: FSWatcher[] = [];
  readonly #timer = setTimeout(() => this.#poll(), intervalMs).unref();
  #lengths = { stdout: 0, stderr: 0 };
  #failed = false;

  constructor(folder: string, time: Time) {
    this.#logs = [join(folder, 'stdout.log'), join(folder, 'stderr.log')];
    this.#times = join(folder, 'times.jsonl');
    this.#time = time;
  }

  /** Records the lengths of the logs if they have changed, and returns whether they have. */
  recordGrowth(): boolean {
    const [stdout = 0, stderr = 0] = this.#logs.map((log) => statSync(log, { throwIfNoEntry: false })?.size);
    if (this.#failed || (stdout === this.#lengths.stdout && stderr === this.#lengths.stderr)) return false;
    this.#lengths = { stdout, stderr };
    try {
      appendFileSync(this.#times, `${JSON.stringify({ time: this.#time.now(), stdout, stderr })}\n`);
    } catch {
      // The history's recorder will report the same problem. Only the timestamps are lost here, and the output is
      // intact.
      this.#failed = true;
    }
    return true;
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#unwatch();
  }

  #poll(): void {
    if (this.recordGrowth()) return this.#pollLater();
    try {
      for (const log of this.#logs)
        this.#watchers.push(watch(log, { persistent: false }, this.#pollLater).on('error', this.#pollLater));
      // A log may have grown just before the watch began.
      this.recordGrowth();
    } catch {
      // A log does not exist yet, or the system's limit on watches has been reached.
      this.#pollLater();
    }
  }

  /** Goes back to polling, because a watcher would wake this process for every line. */
  readonly #pollLater = (): void => {
    if (this.#watchers.length > 0) this.recordGrowth();
    this.#unwatch();
    this.#timer.refresh();
  };

  #unwatch(): void {
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }
}
