/** Where programs see their simulated disk. They can read all other paths of the real machine, and write to none. */
const MOUNT = '/simulated';
export const DATA_FOLDER = '/simulated/data';
export const TEMPORARY_FOLDER = '/simulated/tmp';

export const isOnDisk = (path: string): boolean => path === MOUNT || path.startsWith(`${MOUNT}/`);
