import { afterEach, expect, test, vi } from 'vitest';
import { command, installCommand, localCommand } from './hints.ts';

afterEach(() => void vi.unstubAllEnvs());

test.each([
  ['npm/11.21.3 node/v24.16.0 linux x64 workspaces/false', 'npx labrys', 'npm install --save-dev'],
  ['pnpm/12.30.1 npm/? node/? linux x64', 'pnpm labrys', 'pnpm add -D'],
  ['yarn/4.9.2 npm/? node/v24.16.0 linux x64', 'yarn labrys', 'yarn add -D'],
  ['bun/1.3.0 npm/? node/v24.3.0 linux x64', 'bunx labrys', 'bun add -D'],
  ['', 'npx labrys', 'npm install --save-dev'],
])('commands are written for the package manager %j', (agent, labrys, install) => {
  vi.stubEnv('npm_config_user_agent', agent);
  expect(command('check', 'my runs/a')).toBe(`${labrys} check 'my runs/a'`);
  expect(installCommand('@redis/client@6', 'pg')).toBe(`${install} @redis/client@6 pg`);
  expect(localCommand("npx labrys test a -o 'b=npx labrys '")).toBe(`${labrys} test a -o 'b=npx labrys '`);
});
