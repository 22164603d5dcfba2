import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HistoryMask } from '../record/history-mask.ts';
import { constantPartOf } from './crash-cause.ts';
import { declarationOf } from './error-kinds.ts';
import { INHERITED_VARIABLES } from './node-variables.ts';
import { addOptions, addRecipe, addVariables, masked } from './secrets.ts';

test('the secrets of variables, recipes and options are masked from then on', () => {
  addVariables({
    API_TOKEN: 'made-up-1',
    DATABASE: 'postgres://app:made%2Dup-2@db',
    SLASH_KEY: '/made-up-3',
  });
  addRecipe({
    command: ['server', '--requirepass', 'made-up-4', '--admin-token=made-up-5'],
    env: { CONNECTION: 'Server=db;Password=made-up-6;', SOURCE: 'app:made-up-7@tcp(db)/shop' },
    files: { config: 'port 1\nrpc_secret = "made-up-8"\nmasterauth made-up-9\n' },
  });
  addOptions({ password: 'made-up-0', 'signing-key': 'madeUp10' });
  expect(masked('it is madeUp10')).toBe('it is [masked]');
  for (const i of [0, 1, 2, 4, 5, 6, 7, 8, 9]) expect(masked(`it is made-up-${i}`)).toBe('it is [masked]');
  expect(masked('it is /made-up-3')).toBe('it is [masked]');
});

test('a secret in a command is a whole word, whatever it contains', () => {
  const secrets = ['Zq7&made-up', 'Zq made up twice', '$Zq-made-up', 'Zq8;made-up'];
  const [a, b, c, d] = secrets as [string, string, string, string];
  addRecipe({ command: ['server', '--password', a, '--db-password', b, '--token', c, `--api-key=${d}`] });
  for (const secret of secrets) expect(masked(`it is ${secret}`)).toBe('it is [masked]');
});

test.each([
  ['Zr1&made-up', 'db:\n  password: Zr1&made-up\n'],
  ['Zr2x;made-up', 'password=Zr2x;made-up\r\n'],
  ['$Zr3-made-up', 'admin_token: $Zr3-made-up'],
  ['Zr4"made-up', JSON.stringify({ password: 'Zr4"made-up' })],
  ['Zr5-made-up', '<users><password>Zr5-made-up</password></users>'],
  ['Zr6-made-up', "CREATE USER app WITH PASSWORD 'Zr6-made-up';"],
  ['Zr7-made-up', "CREATE USER app IDENTIFIED BY 'Zr7-made-up';"],
  ['Zr8&made-up', 'export PASSWORD=Zr8&made-up # for tests'],
  ['Zr9-made-up\\', 'password="Zr9-made-up\\"'],
  ["Zr0'made-up", "ALTER USER app PASSWORD 'Zr0''made-up'"],
])('the secret %s is found in a file', (secret, text) => {
  addRecipe({ command: ['server'], files: { conf: text } });
  expect(masked(`it is ${secret}`)).toBe('it is [masked]');
});

test('the value of a flag is a secret even if it ends like a harmless flag', () => {
  addRecipe({ command: ['server', '--password=Zt1&bypass'] });
  expect(masked('it is Zt1&bypass')).toBe('it is [masked]');
});

test('a secret is found after a flag with one dash, and in the value of a header', () => {
  addRecipe({
    command: ['server', '-token', 'Zs1-made-up', '--master-key', 'Zs2-made-up'],
    env: { AUTH: 'Bearer Zs3-made-up' },
  });
  for (const i of [1, 2, 3]) expect(masked(`it is Zs${i}-made-up`)).toBe('it is [masked]');
});

test('no part of a secret remains in text that is derived from a message', () => {
  addVariables({ DB_PASSWORD: 'Kx9;Velvet42;Walrus' });
  const message = 'login Kx9;Velvet42;Walrus was rejected at amqp://u:made-up@h/ after 3 tries';
  expect(`${declarationOf(message)} ${constantPartOf(message)}`).not.toMatch(/Kx|Velvet|Walrus|made/);
  // The advice must work on the message that the client throws, whether it was derived from that or from the history.
  for (const text of [message, masked(message)]) {
    const [, pattern = ''] = /\[\/(.+)\/\]/.exec(masked(declarationOf(text))) ?? [];
    const matches = [message, message.replace('tries', 'other')].map((one) => new RegExp(pattern).test(one));
    expect(matches).toEqual([true, false]);
  }
});

test('a password that looks like an identifier is masked in data, but the name of a field is not', () => {
  addVariables({ PARTITION_KEY: 'tenant_id', SIGNING_KEY: 'blueWalrus' });
  expect(new HistoryMask().value('{"tenant_id":"blueWalrus"}')).toBe('{"tenant_id":"[masked1]"}');
});

test('paths, commits and ordinary settings are not secrets', () => {
  const variables = {
    SSH_AUTH_SOCK: join(tmpdir(), 'agent.1'),
    GITHUB_SHA: '0a1b2c3d4e5f60718293a4b5c6d7e8f901234567',
    GIT_AUTHOR_NAME: 'Ada Lovelace',
    LOG_LEVEL: 'very-verbose',
  };
  addVariables(variables);
  addRecipe({ command: ['server', '--auth', 'scram-sha-256', '--no-password', '--listen-address'] });
  addRecipe({ command: ['server', '-bypass', 'replica-1'], files: { run: 'PASSWORD=$ADMIN_PW\n' } });
  addOptions({ 'key-type': 'big-integer', secrets: 'SOME_NAME', shardKey: 'userId' });
  const text = `${Object.values(variables).join(' ')} scram-sha-256 --listen-address big-integer SOME_NAME userId replica-1 $ADMIN_PW`;
  expect(masked(text)).toBe(text);
});

test('the documentation lists the variables that a node inherits', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/reference/secrets.md'), 'utf8');
  expect(/^\| `local`.*$/m.exec(page)?.[0].match(/[A-Z_]{2,}/g)).toEqual(INHERITED_VARIABLES);
});
