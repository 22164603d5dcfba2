import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { HistoryTooLong, MalformedHistory, readJsonl } from 'knossos-js';
import { piecesOf } from 'knossos-js/cli';
import { UsageError } from '../errors.ts';
import { requireRegularFile } from '../support/regular-files.ts';
import { withKnownAnnotations, type ReadHistory } from '../record/annotations.ts';

/** Either the path of a run's directory, or the contents of its `history.jsonl`. */
export type HistorySource = string | Uint8Array;

/**
 * Reads the history of a run. The result is empty if the run never started and so has no history. Throws a
 * {@link UsageError} if the history is not a regular file, is malformed, or is too long for this machine's memory.
 */
export function readHistory(source: HistorySource): ReadHistory {
  try {
    if (typeof source !== 'string') return withKnownAnnotations(readJsonl(source));
    const path = join(source, 'history.jsonl');
    requireRegularFile(path);
    return withKnownAnnotations(existsSync(path) ? readJsonl(piecesOf(path), path) : readJsonl(''));
  } catch (cause) {
    throw withUsageErrors(cause);
  }
}

/** Converts an error into a {@link UsageError} if the history is at fault, and returns any other error unchanged. */
export function withUsageErrors(cause: unknown): unknown {
  if (cause instanceof HistoryTooLong) return new UsageError(cause.message, { cause });
  if (!(cause instanceof MalformedHistory)) return cause;
  return new UsageError(cause.message, {
    cause,
    hint: 'results/README.md describes the format of a history.',
  });
}
