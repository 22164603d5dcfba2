import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { settingsOf } from './account.ts';

test('a variable that names a secret gives its content, and other dollar signs are single again', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-secret-'));
  const file = join(folder.path, 'password.txt');
  writeFileSync(file, 'p$$w\n');
  const db = {
    environment: { PASSWORD_FILE: '/run/secrets/db', OTHER_FILE: '/etc/passwd', USER: 'a$$b', UNSET: null },
    secrets: [{ source: 'db' }],
  };
  expect(settingsOf({ name: 'shop', services: { db }, secrets: { db: { file } } }, db).env).toEqual({
    PASSWORD_FILE: '/run/secrets/db',
    PASSWORD: 'p$$w',
    OTHER_FILE: '/etc/passwd',
    USER: 'a$b',
  });
});
