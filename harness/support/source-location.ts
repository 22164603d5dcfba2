import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

const labrys = join(import.meta.dirname, '../..') + sep;
/**
 * Matches the directories that contain Labrys' own code in a clone of its repository. Everything else, including the
 * examples, counts as the user's code.
 */
const ownFolders = /^(harness(?!\/kit\/example)|docker|nemesis|workloads|checkers|dist|chunks)\//;

/** Matches one frame of a stack trace. Vitest writes file paths, whereas Node writes URLs. */
const FRAME = /^ {4}at (?:.* \()?(?:async )?((?:file:\/\/)?\/[^?\n]+?)(?:\?[^:\n]*)?(:\d+:\d+)\)?$/gm;

/**
 * Returns the location in the user's own code at which an error was thrown, such as `my-system.ts:11:45`, relative to
 * the current directory. Returns undefined if every frame of the stack is in Labrys, Node or an installed package.
 */
export function locationOf(error: unknown): string | undefined {
  const frame = framesOf(error).find(
    ({ file }) => !isOwnFile(file) && !file.includes(`${sep}node_modules${sep}`),
  );
  return frame && `${displayPath(frame.file)}${frame.position}`;
}

/**
 * Returns whether an error's stack has no frame in Labrys, as is the case for errors from a library's timer or from a
 * socket.
 */
export const isFromOutside = (error: unknown): boolean =>
  error instanceof Error && !framesOf(error).some(({ file }) => isOwnFile(file));

/** Returns whether an error's stack has a frame in an installed package, and none in Labrys. */
export const isFromLibrary = (error: unknown): boolean =>
  isFromOutside(error) && framesOf(error).some(({ file }) => file.includes(`${sep}node_modules${sep}`));

/** Returns whether the innermost frame of an error's stack, apart from Node's own frames, is in Labrys. */
export const isThrownByLabrys = (error: unknown): boolean => isOwnFile(framesOf(error)[0]?.file ?? '');

function framesOf(error: unknown): readonly { readonly file: string; readonly position: string }[] {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  return [...stack.matchAll(FRAME)].map(([, where = '', position = '']) => ({
    file: where.startsWith('file:') ? fileURLToPath(where) : where,
    position,
  }));
}

const isOwnFile = (file: string): boolean =>
  file.startsWith(labrys) && ownFolders.test(withSlashes(file.slice(labrys.length)));

/** Returns a path for display. It is relative to the current directory if the file is inside that directory. */
export function displayPath(file: string): string {
  const local = relative(process.cwd(), file);
  return withSlashes(local.startsWith('..') ? file : local);
}

/** Converts a path to forward slashes, which Windows accepts too and which need no quoting in any shell. */
const withSlashes = (path: string): string => path.replaceAll(sep, '/');

/** Like {@link displayPath}, but quotes the path for the shell if necessary. */
export function shellPath(file: string): string {
  const path = displayPath(file) || file;
  return /^[\w@%+=:,./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`;
}

/** Returns the message of an error, preceded by its location in the user's code if it has one. */
export function locatedMessage(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const location = locationOf(error);
  return location === undefined ? message : `${location}: ${message}`;
}
