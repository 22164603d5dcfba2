import { randomInt } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { AT_MESSAGE, MAX_OTHER_MESSAGES, type Failpoint } from '../failpoints.ts';

/** The file in a node's folder that names the armed failpoint. */
export const FAILPOINT_FILE = 'failpoint';

/**
 * Kill this process if the file names this failpoint, and delete the file. Called around each sync of the
 * journal; the check takes a thousandth of the sync's time.
 */
export function passFailpoint(folder: string, point: Failpoint): void {
  const file = join(folder, FAILPOINT_FILE);
  if (!existsSync(file) || readFileSync(file, 'utf8').trim() !== point) return;
  // Disarm it, so that the next process does not crash here again.
  rmSync(file);
  writeSync(2, `failpoint ${point}: this process ends here\n`);
  process.kill(process.pid, 'SIGKILL');
  // SIGKILL from inside a container does not end its first process.
  process.exit(137);
}

/**
 * Returns a function to call with the kind of each message that has arrived. At the failpoint `at-message` the process is
 * killed by the next one of a random kind, after it has begun to handle it.
 */
export function watchMessages(folder: string): (kind: string) => void {
  const kinds = new Set<string>();
  let awaited: string | undefined;
  let others = 0;
  return (kind) => {
    kinds.add(kind);
    if (!existsSync(join(folder, FAILPOINT_FILE))) [awaited, others] = [undefined, 0];
    else {
      awaited ??= [...kinds][randomInt(kinds.size)];
      if (kind === awaited || ++others >= MAX_OTHER_MESSAGES)
        setImmediate(() => passFailpoint(folder, AT_MESSAGE));
    }
  };
}
