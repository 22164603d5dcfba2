import { appendFileSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Time } from '../time.ts';

/** The precision of the recorded times. */
const intervalMs = 50;

/**
 * Record when nodes write to their logs: `nodes/<node>/times.jsonl` gets a line with the logs' lengths
 * whenever one has grown. The logs themselves are not modified or redirected. Only file sizes are read, so
 * the cost does not depend on the amount of output.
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
  const timer = setInterval(recordAll, intervalMs);
  timer.unref();
  return {
    [Symbol.dispose]: () => {
      clearInterval(timer);
      recordAll();
    },
  };
}

/** The services of a compose file that are not nodes, as far as they have a folder for their output in a run's folder. */
export function otherServicesIn(folder: string, nodes: readonly string[]): readonly string[] {
  try {
    const entries = readdirSync(join(folder, 'nodes'), { withFileTypes: true });
    return entries.flatMap((entry) => (entry.isDirectory() && !nodes.includes(entry.name) ? entry.name : []));
  } catch {
    // Nothing has been started yet.
    return [];
  }
}

class FollowedLog {
  readonly #folder: string;
  readonly #time: Time;
  #lengths = { stdout: 0, stderr: 0 };
  #failed = false;

  constructor(folder: string, time: Time) {
    this.#folder = folder;
    this.#time = time;
  }

  recordGrowth(): void {
    const now = { stdout: this.#length('stdout.log'), stderr: this.#length('stderr.log') };
    if (this.#failed || (now.stdout === this.#lengths.stdout && now.stderr === this.#lengths.stderr)) return;
    this.#lengths = now;
    try {
      mkdirSync(this.#folder, { recursive: true });
      appendFileSync(
        join(this.#folder, 'times.jsonl'),
        `${JSON.stringify({ time: this.#time.now(), ...now })}\n`,
      );
    } catch {
      // The recorder reports the same problem. Only the times of the output are lost, not the output.
      this.#failed = true;
    }
  }

  #length(name: string): number {
    return statSync(join(this.#folder, name), { throwIfNoEntry: false })?.size ?? 0;
  }
}
