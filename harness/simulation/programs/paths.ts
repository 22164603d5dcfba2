/** Where programs see their simulated disk. They can read all other paths of the real machine, and write to none. */
const MOUNT = '/simulated';
export const DATA_FOLDER = '/simulated/data';
export const TEMPORARY_FOLDER = '/simulated/tmp';

export const isOnDisk = (path: string): boolean => path === MOUNT || path.startsWith(`${MOUNT}/`);

/** On Windows, Node turns `/simulated/data` into `C:\simulated\data`, or `\\?\C:\simulated\data`. This undoes that, also for `/dev/null` and the streams. */
export function withoutDrive(path: string): string {
  const [, rest] =
    /^(?:\\\\\?\\)?(?:[a-z]:)?(\\simulated(?:\\.*)?|\\dev\\(?:null|std(?:in|out|err)))$/is.exec(path) ?? [];
  return rest?.replaceAll('\\', '/') ?? path;
}
