import { printJson } from '../exact-json.ts';
import type { CheckFileOptions, FileReport, FileResult } from './check-file.ts';
import { describeResult } from './describe-result.ts';
import type { OptionValues } from './options.ts';

export const EXIT_CODES: Readonly<Record<FileReport['verdict'], number>> = {
  pass: 0,
  violation: 1,
  undecided: 2,
};

/** What a command prints to stdout for a checked file: text, or with `json` one object. */
export function outputOf(result: FileResult, { json }: OptionValues): string {
  return json ? `${printJson({ schema: 'labrys/check@1', ...result.report })}\n` : describeResult(result);
}

/** The options with which `command` prints warnings to stderr, and its progress unless it is `quiet`. */
export function noticesTo(
  err: (text: string) => void,
  command: string,
  { quiet }: OptionValues,
): Pick<CheckFileOptions, 'onWarning' | 'onProgress'> {
  return {
    onWarning: (message) => err(`${command}: ${message}\n`),
    onProgress: quiet ? undefined : (seconds, limit) => err(`${checkingLine(seconds, limit)}\n`),
  };
}

/** The line that shows that a long check goes on. */
export function checkingLine(seconds: number, limitSeconds: number): string {
  return `checking the history: ${seconds.toFixed(0)} s, of at most ${limitSeconds.toFixed(0)} s`;
}
