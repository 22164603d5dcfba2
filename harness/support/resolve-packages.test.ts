import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { sourceOf } from './resolve-packages.ts';

test('a TypeScript file may import the compiled name of another one', () => {
  const importer = pathToFileURL(import.meta.filename).href;
  expect(sourceOf('./resolve-packages.js', importer)).toBe('./resolve-packages.ts');
  expect(sourceOf('./resolve-packages.ts', importer)).toBe('./resolve-packages.ts');
  expect(sourceOf('../cli/bin.js', importer)).toBe('../cli/bin.js');
  expect(sourceOf('./missing.js', importer)).toBe('./missing.js');
  expect(sourceOf('./resolve-packages.js', importer.replace(/ts$/, 'js'))).toBe('./resolve-packages.js');
  expect(sourceOf('knossos-js/index.js', importer)).toBe('knossos-js/index.js');
});

test('Labrys finds the client of a database in the project, wherever Labrys itself is', () => {
  const project = mkdtempSync(join(tmpdir(), 'labrys-client-'));
  try {
    mkdirSync(join(project, 'node_modules/some-client'), { recursive: true });
    writeFileSync(join(project, 'node_modules/some-client/index.js'), 'module.exports = "found"');
    const find = (importer: string) => {
      const code = `
        (await import(${JSON.stringify(join(import.meta.dirname, 'resolve-packages.ts'))})).resolveOwnPackages();
        console.log(import.meta.resolve('some-client', ${JSON.stringify(pathToFileURL(importer).href)}));`;
      const flags = ['--experimental-import-meta-resolve', '--input-type=module', '--eval', code];
      return spawnSync(process.execPath, flags, { cwd: project, encoding: 'utf8' });
    };
    expect(find(import.meta.filename).stdout).toContain('/node_modules/some-client/index.js');
    expect(find('/elsewhere/file.js').stderr).toContain('Cannot find package');
  } finally {
    rmSync(project, { recursive: true });
  }
});
