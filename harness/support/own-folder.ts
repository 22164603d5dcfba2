import { lstatSync } from 'node:fs';

/**
 * Whether this is a folder of this user, not a link to one, in which no other user may write. The temporary folder is everybody's:
 * only if this holds did this user write the files in a folder there. On Windows, each user has a temporary folder of their own.
 */
export function isOwnFolder(path: string): boolean {
  const about = lstatSync(path, { throwIfNoEntry: false });
  if (!about?.isDirectory()) return false;
  return process.platform === 'win32' || (about.uid === process.getuid?.() && (about.mode & 0o022) === 0);
}
