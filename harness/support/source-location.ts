import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const labrys = join(import.meta.dirname, '../..') + sep;
/** The folders with Labrys' own code in a clone. Everything else is the user's, including examples. */
const ownFolders = /^(harness(?!\/kit\/example)|docker|nemesis|workloads|checkers|dist|chunks)\//;

/** A line of a stack. Vitest writes paths, Node writes URLs. */
const FRAME = /^ {4}at (?:.* \()?(?:async )?((?:file:\/\/)?\/[^?\n]+?)(?:\?[^:\n]*)?(:\d+:\d+)\)?$/gm;

/**
 * The position in the user's own code at which an error was thrown: `my-system.ts:11:45`, relative to the
 * current folder. Undefined if no frame of its stack is outside of Labrys, Node and installed packages.
 */
export function locationOf(error: unknown): string | undefined {
  const frame = framesOf(error).find(
    ({ file }) => !isOwnFile(file) && !file.includes(`${sep}node_modules${sep}`),
  );
  return frame && `${displayPath(frame.file)}${frame.position}`;
}

/** Whether this is an error whose stack has no frame in Labrys, such as one from a timer of a library, or from a socket. */
export const isFromOutside = (error: unknown): boolean =>
  error instanceof Error && !framesOf(error).some(({ file }) => isOwnFile(file));

function framesOf(error: unknown): readonly { readonly file: string; readonly position: string }[] {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  return [...stack.matchAll(FRAME)].map(([, where = '', position = '']) => ({
    file: where.startsWith('file:') ? fileURLToPath(where) : where,
    position,
  }));
}

const isOwnFile = (file: string): boolean =>
  file.startsWith(labrys) && ownFolders.test(withSlashes(file.slice(labrys.length)));

/** A path relative to the current folder, if it is below it. */
export function displayPath(file: string): string {
  const local = relative(process.cwd(), file);
  return withSlashes(local.startsWith('..') ? file : local);
}

/** Windows accepts them too, and no shell needs quotes for them. */
const withSlashes = (path: string): string => path.replaceAll(sep, '/');

/** A path for a shell: as {@link displayPath}, and quoted if necessary. */
export function shellPath(file: string): string {
  const path = displayPath(file) || file;
  return /^[\w@%+=:,./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}

/** The message of an error, preceded by its position in the user's code, if it has one. */
export function locatedMessage(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const location = locationOf(error);
  return location === undefined ? message : `${location}: ${message}`;
}
