import { expect, test } from 'vitest';
import { adaptToProject } from './adapt-to-project.ts';

test.each([
  ['npm/11.21.3 node/v24.16.0 linux x64 workspaces/false', 'npx labrys clean'],
  ['pnpm/12.30.1 npm/? node/? linux x64', 'pnpm labrys clean'],
  ['yarn/4.9.2 npm/? node/v24.16.0 linux x64', 'yarn labrys clean'],
  ['bun/1.3.0 npm/? node/v24.3.0 linux x64', 'bunx labrys clean'],
  ['', 'npx labrys clean'],
])('commands are shown for the package manager %j', (agent, expected) => {
  expect(adaptToProject('To remove them: npx labrys clean\n', { agent })).toBe(
    `To remove them: ${expected}\n`,
  );
});

test('a package is installed by the package manager of the project', () => {
  const hint = 'Install it: npm install --save-dev pg';
  expect(adaptToProject(hint, { agent: 'npm/11.21.3' })).toBe(hint);
  expect(adaptToProject(hint, { agent: 'pnpm/12.30.1' })).toBe('Install it: pnpm add -D pg');
});

test('the documentation is found from a project', () => {
  const docs = 'node_modules/labrys/docs/';
  expect(adaptToProject('See docs/how-to/ssh.md.', { docs })).toBe(
    'See node_modules/labrys/docs/how-to/ssh.md.',
  );
  expect(adaptToProject('my/docs/how-to/ssh.md', { docs })).toBe('my/docs/how-to/ssh.md');
});
