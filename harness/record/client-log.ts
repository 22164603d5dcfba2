import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** A program that prints in a loop must not fill the disk. */
const MAX_BYTES = 32 << 20;

/** Append lines to `clients.log`, which the first one creates. After 32 MiB, or a write error, further lines are dropped. */
export function openClientLog(folder: string): Disposable & { readonly write: (line: string) => void } {
  let fd: number | undefined;
  let room = MAX_BYTES;
  return {
    write: (line) => {
      if (room <= 0) return;
      try {
        fd ??= openSync(join(folder, 'clients.log'), 'a');
        room -= writeSync(fd, `${line}\n`);
        if (room <= 0) writeSync(fd, 'Further output was dropped.\n');
      } catch {
        // The recorder reports a full disk.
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
