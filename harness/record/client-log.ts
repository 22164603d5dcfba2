import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { masked } from '../support/secrets.ts';

/** The size limit of `clients.log`, which keeps a program that prints in a loop from filling the disk. */
const MAX_BYTES = 32 << 20;

/**
 * Returns a writer that appends lines to `clients.log`, creating the file on the first write. After 32 MiB, or after a
 * write error, any further lines are dropped.
 */
export function openClientLog(folder: string): Disposable & { readonly write: (line: string) => void } {
  let fd: number | undefined;
  let room = MAX_BYTES;
  return {
    write: (line) => {
      if (room <= 0) return;
      try {
        fd ??= openSync(join(folder, 'clients.log'), 'a');
        room -= writeSync(fd, `${masked(line)}\n`);
        if (room <= 0) writeSync(fd, 'Further output was dropped.\n');
      } catch {
        // Just stop logging. If the disk is full, the history's recorder will report that.
        room = 0;
      }
    },
    [Symbol.dispose]: () => {
      room = 0;
      if (fd !== undefined) closeSync(fd);
      fd = undefined;
    },
  };
}
