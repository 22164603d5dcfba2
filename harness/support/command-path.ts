import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

/**
 * The path at which a shell finds this command, or `undefined`. A name with a slash is a path relative to the current
 * folder. On Windows, `.exe` may be omitted.
 */
export function commandPath(name: string, path = process.env['PATH'] ?? ''): string | undefined {
  const isWindows = process.platform === 'win32';
  const candidates = (isWindows ? /[/\\]/ : /\//).test(name)
    ? [resolve(name)]
    : path.split(delimiter).map((folder) => join(folder, name));
  return candidates.flatMap((file) => (isWindows ? [`${file}.exe`, file] : file)).find(isExecutable);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
