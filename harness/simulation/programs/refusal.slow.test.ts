import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { EnvironmentError } from '../../errors.ts';
import { runProgram } from './testing/cluster.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

/**
 * Returns the message and the hint with which the simulation rejects the `main.mjs` of a project with the given files.
 */
async function refusalOf(files: Readonly<Record<string, string>>): Promise<unknown[]> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'labrys refusal (')));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  const systemFile = join(folder, 'system.ts');
  const error = await runProgram([join(folder, 'main.mjs')], { systemFile }).catch(
    (thrown: unknown) => thrown,
  );
  return [(error as EnvironmentError).message, (error as EnvironmentError).hint];
}

test('a refusal names the package and the line that asked, the reason, and what to do', async () => {
  expect(
    await refusalOf({
      'main.mjs': `import config from 'config';\nError.stackTraceLimit = 0;\nconfig.load();`,
      'node_modules/config/package.json': '{ "version": "1.2.3" }',
      'node_modules/config/index.js': `exports.load = () => require('@acme/watch')();`,
      'node_modules/config/node_modules/@acme/watch/package.json': '{ "version": "4.5.6" }',
      'node_modules/config/node_modules/@acme/watch/index.js': `\nmodule.exports = () => require('fs').watch('.');`,
    }),
  ).toEqual([
    'n1 uses fs.watch or fs.watchFile (fs_event_wrap.FSEvent). This cannot be simulated, because the simulated disk does not report changes. ' +
      'The call comes from the package @acme/watch 4.5.6 at node_modules/config/node_modules/@acme/watch/index.js:2, called from main.mjs:3 through config 1.2.3',
    'Turn off file watching in the program’s configuration.',
  ]);
});

test('an add-on belongs to the package that contains it, not to the one that loads it', async () => {
  expect(
    await refusalOf({
      'main.mjs': `import 'bcrypt';`,
      'node_modules/bcrypt/package.json': '{ "version": "6.0.0" }',
      'node_modules/bcrypt/index.js': `require('loader')(__dirname + '/hash.node');`,
      'node_modules/bcrypt/hash.node': '',
      'node_modules/loader/index.js': 'module.exports = (file) => require(file);',
    }),
  ).toEqual([
    expect.stringMatching(
      /hash.node.*The call comes from the package bcrypt 6.0.0 at node_modules.bcrypt.index.js:1$/,
    ),
    expect.stringContaining("replacedPackages: { bcrypt: 'bcryptjs' }"),
  ]);
});

test('a stream to a file outside of the disk is refused where it is created', async () => {
  const [message] = await refusalOf({
    'main.mjs': `import fs from 'fs';\nfs.createWriteStream('/var/log/app');`,
  });
  expect(message).toMatch(/for writing .\/var\/log\/app.*The call comes from main.mjs:2$/);
});

test('a replacement that is not installed is named', async () => {
  await expect(runProgram('', { replacedPackages: { a: 'not-installed' } })).rejects.toThrow(
    '`replacedPackages` (not-installed)',
  );
});
