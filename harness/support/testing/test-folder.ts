import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, vi } from 'vitest';

/**
 * The path of a temporary folder that exists while the tests of the current file or suite run. A folder that is
 * created at once would stay if all of them are skipped, because Vitest then runs no hooks.
 */
export function testFolder(name: string): string {
  const folder = join(tmpdir(), `labrys-${name}-${randomBytes(3).toString('hex')}`);
  beforeAll(() => mkdirSync(folder, { mode: 0o700 }));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/**
 * Make a {@link testFolder} the temporary folder of the current file or suite. For tests that kill Labrys, which leaves its
 * registered runs there by design, or that call `labrys clean`, which must not find those of other tests.
 */
export function ownTemporaryFolder(): string {
  const folder = testFolder('tmp');
  beforeAll(() => void vi.stubEnv('TMPDIR', folder));
  afterAll(() => void vi.unstubAllEnvs());
  return folder;
}
