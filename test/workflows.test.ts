import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commandPath } from '../harness/support/command-path.ts';

const root = join(import.meta.dirname, '..');
const workflows = globSync('{README.md,docs/**/*.md}', { cwd: root }).flatMap((page) =>
  [...readFileSync(join(root, page), 'utf8').matchAll(/^```yaml\n(on:[^]*?)^```$/gm)].map(
    ([, text = '']) => ({ page, text }),
  ),
);

test('the documented workflows of GitHub name their permissions, and those that write issues have a token', () => {
  expect(workflows.length).toBeGreaterThanOrEqual(2);
  for (const { page, text } of workflows) {
    expect(text, page).toMatch(/^permissions: /m);
    const needs = ['issues: write', 'GITHUB_TOKEN: '].map((part) => text.includes(part));
    expect(needs, page).toEqual(needs.map(() => text.includes('--notify github')));
  }
});

const actionlint = commandPath('actionlint');

test.skipIf(actionlint === undefined)(
  `actionlint accepts them, and the project’s own${actionlint ? '' : ' (skipped: it is not installed)'}`,
  () => {
    const own = globSync('.github/workflows/*.yml', { cwd: root }).map((page) => ({
      page,
      text: readFileSync(join(root, page), 'utf8'),
    }));
    for (const { page, text } of [...workflows, ...own]) {
      const { status, stdout } = spawnSync('actionlint', ['-no-color', '-'], {
        input: text,
        encoding: 'utf8',
      });
      expect([status, stdout], page).toEqual([0, '']);
    }
  },
);
