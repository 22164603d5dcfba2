import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import { scratch, start, unless } from './labrys.ts';
import { plantedIn } from './planted.ts';

const missing = await whyNoCompose((await findTestEnvironment()).engine);

test.skipIf(missing)(
  unless(missing, 'the secrets of a compose file stay out of the results'),
  { timeout: 600_000 },
  async () => {
    using folder = scratch();
    using results = scratch();
    const store = {
      image: 'debian:bookworm-slim',
      command: [
        'sh',
        '-c',
        'env; cat /run/secrets/login; echo $$0 $$1; exit 1',
        '--requirepass',
        'planted-in-command',
      ],
      expose: [6379],
      env_file: 'store.env',
      environment: { API_KEY: 'planted-in-file', FIRST: '${DB_PASSWORD}', SECOND: '${DECLARED}' },
      secrets: ['login'],
    };
    const files = {
      'compose.yml': JSON.stringify({ services: { store }, secrets: { login: { file: './login' } } }),
      '.env': 'DB_PASSWORD=planted-in-dot-env\n',
      'store.env': 'SESSION_SECRET=planted-in-env-file\n',
      login: 'planted-in-secret\n',
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), text);
    const flags = ['--client', 'redis', '--option', 'secrets=DECLARED', '--results', results.path];
    const environment = { DECLARED: 'planted-and-declared', UNRELATED: 'planted-but-not-known' };
    const ended = await start(['test', join(folder.path, 'compose.yml'), ...flags], environment).finished;
    expect(ended.code, ended.stderr).toBe(3);
    const [log = ''] = globSync(join(results.path, '*/nodes/store/stdout.log'));
    expect(readFileSync(log, 'utf8').match(/\*{10,}/g)).toHaveLength(6);
    expect(plantedIn(results.path, ended)).toEqual([]);
  },
);
