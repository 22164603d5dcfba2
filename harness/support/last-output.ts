import { stripVTControlCharacters } from 'node:util';
import { escapeControls } from 'knossos-js/results';
import type { ExitStatus } from '../runtime.ts';
import { reportsIn } from './crash-report.ts';
import { isErrorLine } from './inspect-error.ts';

/** How many lines at the end of a process's output are searched for an error message. */
export const SEARCHED_LINES = 1000;
/** The number of output lines that a message shows, which is enough for most stack traces. */
const SHOWN_LINES = 32;
/**
 * If the error message is far from the end of the output, an excerpt shows the error followed by this many final lines.
 */
const LAST_LINES = 8;
const MAX_LINE_LENGTH = 400;

/**
 * Describes how a process exited, as in ` with exit code 1` or ` with signal SIGSEGV`. Returns an empty string if the
 * status is unknown.
 */
export function exitDescription({ code, signal }: Partial<ExitStatus> = {}): string {
  if (signal !== undefined) return ` with signal ${signal}`;
  return code === undefined ? '' : ` with exit code ${code}`;
}

/**
 * Makes a line of a program's output safe to print in a terminal, by shortening it and removing colors and control
 * characters.
 */
export function printableLine(line: string): string {
  const plain = stripVTControlCharacters(line.slice(0, 4 * MAX_LINE_LENGTH))
    .trimEnd()
    .replaceAll('\t', '    ');
  return escapeControls(plain.length > MAX_LINE_LENGTH ? `${plain.slice(0, MAX_LINE_LENGTH)}…` : plain);
}

/**
 * Returns at most 32 printable lines from the end of a program's output. They include the last error message even if a
 * lot of output follows it, such as the stacks of all threads or a buffer that was flushed on exit.
 */
export function excerptOf(lines: readonly string[]): readonly string[] {
  const error =
    reportsIn(lines).findLast(({ isCertain }) => isCertain)?.at ?? lines.findLastIndex(isErrorLine);
  const room = SHOWN_LINES - LAST_LINES - 1;
  // Python prints the stack trace before the error message, whereas other languages print it afterward.
  const stack = lines.findLastIndex((line, i) => i < error && line.startsWith('Traceback '));
  const from = stack >= 0 && lines[error - 1]?.startsWith(' ') ? Math.max(stack, error + 1 - room) : error;
  const shown =
    error < 0 || from >= lines.length - SHOWN_LINES
      ? lines.slice(-SHOWN_LINES)
      : [...lines.slice(from, from + room), '…', ...lines.slice(-LAST_LINES)];
  return shown.map(printableLine);
}

/** Returns a message, as a list of lines, that describes how a process exited and quotes its last output. */
export const lastOutputLines = (what: string, lines: readonly string[]): readonly string[] => [
  `${printableLine(what)}. ${lines.length === 0 ? 'It printed nothing.' : 'Its last output:'}`,
  ...lines.map((line) => `  │ ${printableLine(line)}`),
];
