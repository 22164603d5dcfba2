import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import type { Time } from '../time.ts';
import { maskedJson } from '../support/secrets.ts';

/** Writes an entry to `run.log`, which documents the actions of the harness. */
export type Log = (line: Readonly<Record<string, unknown>>) => void;

/**
 * When a run detects a violation, it writes an entry with this `message` to `run.log`. Nightly runs look for that entry
 * in the logs of killed runs.
 */
export const VIOLATION_ENTRY = 'violation';

/**
 * Opens `run.log` for appending JSON lines. Each line is stamped with a `time` in nanoseconds since the start of the
 * run. After a write error, logging stops silently, because the history's recorder reports the same problem.
 */
export function openRunLog(folder: string, time: Time): Disposable & { readonly log: Log } {
  let fd: number | undefined = openSync(join(folder, 'run.log'), 'a');
  return {
    log: (line) => {
      if (fd === undefined) return;
      try {
        writeSync(fd, `${maskedJson(JSON.stringify({ time: time.now(), ...line }))}\n`);
      } catch {
        closeSync(fd);
        fd = undefined;
      }
    },
    [Symbol.dispose]: () => {
      if (fd !== undefined) closeSync(fd);
      fd = undefined;
    },
  };
}
