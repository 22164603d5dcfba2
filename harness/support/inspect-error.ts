import { reportsIn } from './crash-report.ts';

/** An error, or any other object that was thrown. */
type Thrown = Readonly<Partial<Record<string, unknown>>>;

/** Returns an error and the errors that it wraps, as its `cause` or in its list `errors`, down to a depth of three. */
export function withCauses(error: unknown, depth = 0): readonly Thrown[] {
  if (typeof error !== 'object' || error === null || depth > 3) return [];
  const { cause, errors } = error as Thrown;
  const wrapped = [cause, ...(Array.isArray(errors) ? (errors as unknown[]).slice(0, 10) : [])];
  return [error as Thrown, ...wrapped.flatMap((one) => withCauses(one, depth + 1))];
}

/**
 * Returns whether an error or one of its causes is a `Violation`. The name identifies the class, because a user's file
 * may import another copy of this package.
 */
export const isViolation = (error: unknown): boolean => violationIn(error) !== undefined;

/** Returns whether an error is a `NotApplied`, which is likewise identified by its name. */
export const isNotApplied = (error: unknown): error is Error =>
  error instanceof Error && error.name === 'NotApplied';

/** Returns the first `Violation` among an error and its causes, if there is one. */
export const violationIn = (
  error: unknown,
): { readonly name?: unknown; readonly kind?: string } | undefined =>
  withCauses(error).find(({ name }) => name === 'Violation');

/**
 * Returns whether an error is a programming error, such as `x is not a function`, rather than a failure of the system
 * that the code was talking to. `fetch` also throws a `TypeError` when a server cannot be reached, but that error can
 * be recognized by its `cause`.
 */
export function isMistake(error: unknown): error is Error {
  return (
    error instanceof Error &&
    ['TypeError', 'ReferenceError', 'RangeError'].includes(error.name) &&
    error.cause === undefined &&
    !('code' in error)
  );
}

/**
 * Returns the original error. If cleanup code has also thrown, the original error is wrapped in one or more
 * `SuppressedError` objects, which this function removes.
 */
export function firstError(error: unknown): unknown {
  return error instanceof SuppressedError ? firstError(error.suppressed) : error;
}

/** Returns the reason why writing a file failed, for use in an error message. */
export function writeFailure(cause: unknown): string {
  const { code, message } = cause as NodeJS.ErrnoException;
  return code === 'ENOSPC' ? 'the disk is full' : message;
}

/**
 * Returns the most informative line of a program's output, which is the last line that looks like an error message or,
 * failing that, the last line. The position of the error varies: Node prints it before the stack trace and its own
 * version, Python after the stack trace, and Go at the start of a panic.
 */
export function errorLine(lines: readonly string[]): string | undefined {
  const nonEmpty = lines.map((line) => line.trim()).filter((line) => line !== '');
  const report = reportsIn(lines).findLast(({ isCertain }) => isCertain);
  return report?.message ?? nonEmpty.findLast(isErrorLine) ?? nonEmpty.at(-1);
}

/** Whether a line of a program's output looks like the message of an exception or a panic. */
export const isErrorLine = (line: string): boolean => ERROR_LINE.test(line);

const ERROR_LINE =
  /^(?!at )(Caused by: |\S+ |\[)?([\w.]*(Error|Exception)( \[\w+\])?|panic|fatal|FATAL|ERROR):? \S|^Kernel pid terminated/;
