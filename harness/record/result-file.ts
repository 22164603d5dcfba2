import { printJson } from 'knossos-js/results';
import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EnvironmentError } from '../errors.ts';
import { writeFailure } from '../support/inspect-error.ts';
import type { Result } from './result.ts';
import { command } from '../support/hints.ts';
import { uniqueSuffix } from '../support/unique-suffix.ts';

/**
 * Writes `result.json` atomically and durably, so that readers see either the old file or the new file, even after a
 * power failure. If the file cannot be written, this throws an {@link EnvironmentError} that includes the verdict.
 */
export function writeResult(folder: string, result: Result): void {
  const path = join(folder, 'result.json');
  const temporary = `${path}.${uniqueSuffix()}.tmp`;
  try {
    withSync(temporary, 'w', (fd) => writeFileSync(fd, `${printJson(result, 2)}\n`));
    renameSync(temporary, path);
    // Windows cannot sync a directory.
    if (process.platform !== 'win32') withSync(folder, 'r', () => {});
  } catch (cause) {
    rmSync(temporary, { force: true });
    const { verdict, sentence } = result;
    const summary =
      verdict === 'could-not-run' ? '' : `The verdict is ${verdict}: ${JSON.stringify(sentence)}. `;
    throw new EnvironmentError(`${path} cannot be written: ${writeFailure(cause)}`, {
      cause,
      hint: `${summary}Free some disk space, then check the history again: \`${command('check', folder)}\`.`,
    });
  }
}

function withSync(path: string, flags: string, act: (fd: number) => void): void {
  const fd = openSync(path, flags);
  try {
    act(fd);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
