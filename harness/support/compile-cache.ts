import { constants, enableCompileCache, getCompileCacheDir } from 'node:module';
import { dirname, join } from 'node:path';

const ownFolder = join(import.meta.dirname, '../../node_modules/.cache/labrys');

/**
 * Use Node's compile cache, which saves compiling the program on each start: 20 ms of a `check`. It is in the installation, or in
 * the system's temporary folder if the installation is not writable.
 *
 * @returns the variables with which worker threads and child processes use the same cache
 */
export function cacheCompiledCode(): Readonly<Record<string, string>> {
  const own = enableCompileCache(ownFolder);
  if (own.status === constants.compileCacheStatus.FAILED) enableCompileCache();
  // `bin.js` sets it for this process, and not for the programs that it starts.
  if (process.env['NODE_COMPILE_CACHE'] === ownFolder) delete process.env['NODE_COMPILE_CACHE'];
  const folder = getCompileCacheDir();
  return folder === undefined ? {} : { NODE_COMPILE_CACHE: dirname(folder) };
}
