import { renameSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { requireRegularFile } from './regular-files.ts';
import { uniqueSuffix } from './unique-suffix.ts';

/**
 * Writes a file atomically, so that readers see either the old or the new content, and a full disk leaves the old
 * content intact. If `isCurrent` reports at the last moment that the new content is outdated, the file is left
 * unchanged and the result is false.
 */
export async function replaceFile(path: string, content: string, isCurrent = () => true): Promise<boolean> {
  const part = `${path}.${uniqueSuffix()}.part`;
  requireRegularFile(path);
  try {
    await writeFile(part, content);
    if (!isCurrent()) return false;
    renameSync(part, path);
    return true;
  } finally {
    await rm(part, { force: true });
  }
}
