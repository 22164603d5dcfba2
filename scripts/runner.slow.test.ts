import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '..');
const RUNNER = [
  'scripts/test.ts',
  'scripts/outcome.ts',
  'vitest.config.ts',
  'harness/support/source-imports.ts',
  'test/longest-first.ts',
  'test/property-seed.ts',
];

/**
 * Runs a copy of the test runner and its settings, as CI does, on two tests: one that passes and one with the given
 * body and tags. `words` are further arguments of the runner.
 */
function runWith(body: string, tags: readonly string[] = [], ...words: readonly string[]) {
  using project = mkdtempDisposableSync(join(tmpdir(), 'labrys-runner-'));
  const at = (path: string): string => join(project.path, path);
  for (const file of RUNNER) cpSync(join(root, file), at(file));
  mkdirSync(at('node_modules'));
  for (const name of ['vitest', 'fast-check'])
    symlinkSync(join(root, 'node_modules', name), at(`node_modules/${name}`));
  writeFileSync(at('package.json'), '{ "type": "module" }');
  writeFileSync(
    at('one.test.ts'),
    `import * as fs from 'node:fs';
     import { tmpdir } from 'node:os';
     import { test } from 'vitest';
     test('passes', () => {});
     test('other', ${JSON.stringify({ tags })}, () => { ${body} });`,
  );
  mkdirSync(at('tmp'));
  const { status, stdout } = spawnSync(process.execPath, [at('scripts/test.ts'), 'unit', ...words], {
    env: { PATH: process.env['PATH'], CI: 'true', TMPDIR: at('tmp') },
    encoding: 'utf8',
  });
  return { status, end: stdout.trim().split('\n').at(-1), stdout, left: readdirSync(at('tmp')) };
}

test('a test that fails only the first time fails the run', () => {
  const once = `if (!fs.existsSync('failed')) { fs.writeFileSync('failed', ''); throw new Error('once'); }`;
  expect(runWith(once)).toMatchObject({ status: 1, end: '1 passed, 1 failed, 0 skipped', left: [] });
});

test('a temporary directory that a test leaves fails the run, and is removed', () => {
  expect(runWith(`fs.mkdirSync(tmpdir() + '/labrys-forgotten');`)).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('left in the temporary directory: labrys-forgotten'),
    left: [],
  });
});

test('the temporary files of other programs are only removed', () => {
  expect(runWith(`fs.mkdirSync(tmpdir() + '/cache');`)).toMatchObject({
    status: 0,
    end: '2 passed, 0 failed, 0 skipped',
    left: [],
  });
});

test('an exhaustive test runs only on request, and the summary says how to run it', () => {
  const fails = `throw new Error('it ran');`;
  expect(runWith(fails, ['exhaustive'])).toMatchObject({
    status: 0,
    end: '1 passed, 0 failed, 1 skipped',
    stdout: expect.stringMatching(/1 × .*`npm test -- all exhaustive`/),
  });
  expect(runWith(fails, ['exhaustive'], 'exhaustive').end).toBe('1 passed, 1 failed, 0 skipped');
});
