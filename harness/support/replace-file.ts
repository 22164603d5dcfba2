import { rename, rm, writeFile } from 'node:fs/promises';
import { requireRegularFile } from './regular-files.ts';

/** Writes a file atomically: readers see the old content or the new one, and a full disk leaves the old one. */
export async function replaceFile(path: string, content: string): Promise<void> {
  const part = `${path}.${process.pid}.part`;
  for (const each of [path, part]) requireRegularFile(each);
  try {
    await writeFile(part, content);
    await rename(part, path);
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  }
}
