import {
  checkFile,
  explainError,
  parseOptions,
  type CheckFileOptions,
  type FileResult,
  type OptionValues,
} from 'knossos-js/cli';
import type { Checker } from 'knossos-js';
import { UsageError } from '../errors.ts';

/**
 * Check a history file that another tool recorded, as the command `knossos-js` does. `others` are further checkers that `model`
 * may name. Throws a {@link UsageError} if the file cannot be read, or an option is wrong.
 */
export async function judgeFile(
  path: string,
  values: OptionValues,
  others: ReadonlyMap<string, () => Checker>,
  notices: Pick<CheckFileOptions, 'onWarning' | 'onProgress'>,
): Promise<FileResult> {
  try {
    return await checkFile(path, { ...parseOptions(values, others), ...notices });
  } catch (cause) {
    const reason = explainError(cause);
    throw reason === undefined ? cause : new UsageError(reason, { cause });
  }
}
