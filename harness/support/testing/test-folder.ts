import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, vi } from 'vitest';

/**
 * Returns the path of a temporary directory that exists while the tests of the current file or suite run. The directory
 * is created in a hook, because Vitest runs no hooks if all tests are skipped. A directory that was created immediately
 * would never be removed in that case.
 */
export function testFolder(name: string): string {
  const folder = join(tmpdir(), `labrys-${name}-${randomBytes(3).toString('hex')}`);
  beforeAll(() => mkdirSync(folder, { mode: 0o700 }));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/**
 * Points TMPDIR at a new {@link testFolder} for the current file or suite. Two kinds of test need this. Tests that kill
 * Labrys leave registered runs behind in the temporary directory, and tests that call `labrys clean` must not find the
 * runs of other tests.
 */
export function ownTemporaryFolder(): string {
  const folder = testFolder('tmp');
  beforeAll(() => void vi.stubEnv('TMPDIR', folder));
  afterAll(() => void vi.unstubAllEnvs());
  return folder;
}
