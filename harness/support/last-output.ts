import { stripVTControlCharacters } from 'node:util';
import { escapeControls } from 'knossos-js/results';
import type { ExitStatus } from '../runtime.ts';

/** How many of the last lines of a process are kept for a message. Most stack traces fit. */
export const LAST_LINES = 32;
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

/** The lines that tell how a process has ended, and what it printed last. */
export const lastOutputLines = (what: string, lines: readonly string[]): readonly string[] => [
  `${printableLine(what)}. ${lines.length === 0 ? 'It printed nothing.' : 'Its last output:'}`,
  ...lines.map((line) => `  │ ${printableLine(line)}`),
];
