import { stripVTControlCharacters } from 'node:util';
import { escapeControls } from 'knossos-js/results';
import type { ExitStatus } from '../runtime.ts';
import { isErrorLine } from './inspect-error.ts';

/** How many of the last lines of a process are searched for its error. */
export const SEARCHED_LINES = 1000;
/** How many of them a message shows. Most stack traces fit. */
const SHOWN_LINES = 32;
/** Of those, how many are the last ones if the error is further up. */
const LAST_LINES = 8;
const MAX_LINE_LENGTH = 400;

/** ` with exit code 1`, ` with signal SIGSEGV`, or nothing if it is unknown. */
export function exitDescription({ code, signal }: Partial<ExitStatus> = {}): string {
  if (signal !== undefined) return ` with signal ${signal}`;
  return code === undefined ? '' : ` with exit code ${code}`;
}

/** A line of a program's output, shortened, without colours, and safe for a terminal. */
export function printableLine(line: string): string {
  const plain = stripVTControlCharacters(line.slice(0, 4 * MAX_LINE_LENGTH))
    .trimEnd()
    .replaceAll('\t', '    ');
  return escapeControls(plain.length > MAX_LINE_LENGTH ? `${plain.slice(0, MAX_LINE_LENGTH)}…` : plain);
}

/**
 * The end of a program's output, in 32 printable lines at most. They include its last error message, even if much follows: the
 * stacks of all threads, or a buffer that is flushed at the exit.
 */
export function excerptOf(lines: readonly string[]): readonly string[] {
  const error = lines.findLastIndex(isErrorLine);
  const room = SHOWN_LINES - LAST_LINES - 1;
  // Python prints the stack before the message, and other languages after it.
  const stack = lines.findLastIndex((line, i) => i < error && line.startsWith('Traceback '));
  const from = stack >= 0 && lines[error - 1]?.startsWith(' ') ? Math.max(stack, error + 1 - room) : error;
  const shown =
    error < 0 || from >= lines.length - SHOWN_LINES
      ? lines.slice(-SHOWN_LINES)
      : [...lines.slice(from, from + room), '…', ...lines.slice(-LAST_LINES)];
  return shown.map(printableLine);
}

/** The lines that tell how a process has ended, and what it printed last. */
export const lastOutputLines = (what: string, lines: readonly string[]): readonly string[] => [
  `${printableLine(what)}. ${lines.length === 0 ? 'It printed nothing.' : 'Its last output:'}`,
  ...lines.map((line) => `  │ ${printableLine(line)}`),
];
