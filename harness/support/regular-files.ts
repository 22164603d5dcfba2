import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../errors.ts';

/**
 * Throw a {@link UsageError} if this path exists and is not a regular file. Results folders may come from anyone: opening a pipe
 * waits for its other end, reading a device may never end, and a link may lead to any file of this machine.
 */
export function requireRegularFile(path: string): void {
  const about = lstatSync(path, { throwIfNoEntry: false });
  if (about === undefined || about.isFile()) return;
  const what = about.isDirectory()
    ? 'a folder'
    : about.isSymbolicLink()
      ? 'a link'
      : about.isFIFO()
        ? 'a pipe'
        : about.isSocket()
          ? 'a socket'
          : 'a device';
  throw new UsageError(`${path} is ${what}, not a file`, { hint: 'Labrys did not create it. Remove it.' });
}

/** The same for everything in a folder but other folders. */
export function requireRegularFiles(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true }))
    if (!entry.isDirectory()) requireRegularFile(join(folder, entry.name));
}
