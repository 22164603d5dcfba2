/**
 * Whether an error is a mistake in the code that threw it, such as `x is not a function`, rather than a
 * failure of the system to which it talked. `fetch` throws a `TypeError` with a cause for the latter.
 */
export function isMistake(error: unknown): error is Error {
  return (
    error instanceof Error &&
    ['TypeError', 'ReferenceError', 'RangeError'].includes(error.name) &&
    error.cause === undefined &&
    !('code' in error)
  );
}

/** The original error. Errors during clean-up are wrapped around it as `SuppressedError`. */
export function firstError(error: unknown): unknown {
  return error instanceof SuppressedError ? firstError(error.suppressed) : error;
}

/** The reason for a failed write, for messages. */
export function writeFailure(cause: unknown): string {
  const { code, message } = cause as NodeJS.ErrnoException;
  return code === 'ENOSPC' ? 'the disk is full' : message;
}

/**
 * Choose the most informative line of a program's output: the last one that names an error, else the last
 * one. Node prints the error before a stack and its version, Python after the stack, Go at the start of a
 * panic.
 */
export function errorLine(lines: readonly string[]): string | undefined {
  const nonEmpty = lines.map((line) => line.trim()).filter((line) => line !== '');
  return nonEmpty.findLast(isErrorLine) ?? nonEmpty.at(-1);
}

/** Whether a line of a program's output looks like the message of an exception or a panic. */
export const isErrorLine = (line: string): boolean => ERROR_LINE.test(line);

const ERROR_LINE =
  /^(?!at )(Caused by: |\S+ |\[)?([\w.]*(Error|Exception)( \[\w+\])?|panic|fatal|FATAL|ERROR):? \S|^Kernel pid terminated/;
