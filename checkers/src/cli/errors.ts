import { escapeControls } from '../escape-controls.ts';
import { MalformedHistory } from '../history/format/malformed.ts';
import { HistoryTooLong } from '../history/builder.ts';

/** An option has an unusable value, or does not apply to the file. The message names the option. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** A file that cannot be read as it is. The message names the file, the reason and a remedy. */
export class UnreadableFile extends Error {
  override readonly name = 'UnreadableFile';
}

/**
 * The message for an error that the user can fix: a wrong option or an unusable file. Names from the file cannot
 * control the terminal. `undefined` for any other error, which is a bug.
 */
export function explainError(error: unknown): string | undefined {
  const isExpected = [UsageError, MalformedHistory, UnreadableFile, HistoryTooLong].some(
    (kind) => error instanceof kind,
  );
  if (isExpected) return escapeControls((error as Error).message);
  if (!(error instanceof Error && 'syscall' in error)) return undefined;
  const { code, path } = error as NodeJS.ErrnoException;
  return escapeControls(
    code === 'ENOENT' && path !== undefined ? `${path}: there is no such file` : error.message,
  );
}
