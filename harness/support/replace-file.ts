import { renameSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { requireRegularFile } from './regular-files.ts';

/**
 * Writes a file atomically: readers see the old content or the new one, and a full disk leaves the old one. Returns false,
 * and changes nothing, if `isCurrent` says at the last moment that the content is outdated.
 */
export async function replaceFile(path: string, content: string, isCurrent = () => true): Promise<boolean> {
  const part = `${path}.${process.pid}.part`;
  for (const each of [path, part]) requireRegularFile(each);
  try {
    await writeFile(part, content);
    if (!isCurrent()) return false;
    renameSync(part, path);
    return true;
  } finally {
    await rm(part, { force: true });
  }
}
