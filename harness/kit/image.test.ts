import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { bundleFor, imageFor } from './image.ts';

const example = join(import.meta.dirname, 'example');

test('an image contains the files that its node needs, and no others', () => {
  const { command, build } = imageFor('Primary Backup', join(example, 'primary-backup.ts'));
  const paths = Object.keys(build.extra ?? {});
  expect(Object.values(build.extra ?? {}).filter((path) => !existsSync(path))).toEqual([]);
  for (const word of command) expect(paths).toContain(word.replace('/labrys/', ''));
  expect(paths).toContain('harness/kit/real/serve.ts');
  expect(paths.filter((path) => /test|node_modules|\/sim\/|README/.test(path))).toEqual([]);
});

test('an image contains the files that the protocol imports from other directories, transitively', () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-image-'));
  try {
    cpSync(example, join(folder, 'mine'), { recursive: true });
    cpSync(example, join(folder, 'theirs'), { recursive: true });
    writeFileSync(join(folder, 'mine/mine.ts'), "export { default } from '../theirs/one.ts';\n");
    writeFileSync(join(folder, 'theirs/one.ts'), "export { default } from './two.ts';\n");
    writeFileSync(
      join(folder, 'theirs/two.ts'),
      "import type { Disk } from 'labrys/kit';\nexport default 2;\n",
    );
    const paths = Object.keys(imageFor('mine', join(folder, 'mine/mine.ts')).build.extra ?? {});
    expect(paths.filter((path) => path.startsWith('docker/theirs')).toSorted()).toEqual([
      'docker/theirs/one.ts',
      'docker/theirs/two.ts',
    ]);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('an image contains what the protocol imports from `labrys`', () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-image-'));
  try {
    writeFileSync(join(folder, 'mine.ts'), "export { NotApplied } from 'labrys';\n");
    const paths = Object.keys(bundleFor(join(folder, 'mine.ts')).files);
    expect(paths).toEqual(expect.arrayContaining(['harness/index.ts', 'harness/errors.ts']));
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('an image contains the npm packages that the protocol imports, and their dependencies', () => {
  const { files } = bundleFor(join(example, 'primary-backup.ts'), ['pg']);
  const packages = Object.keys(files).filter((path) => path.startsWith('node_modules/'));
  expect(packages).toContain('node_modules/pg/lib/client.js');
  expect(packages).toContain('node_modules/pg-protocol/dist/index.js');
});

test('the image’s tag changes if and only if the protocol does', () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-image-'));
  try {
    cpSync(example, folder, { recursive: true });
    const image = (): string => imageFor('mine', join(folder, 'primary-backup.ts')).image;
    const before = image();
    expect(before).toMatch(/^labrys\/kit-mine:[0-9a-f]{12}$/);
    expect(image()).toBe(before);
    writeFileSync(join(folder, 'other.ts'), 'export const one = 1;\n');
    expect(image()).not.toBe(before);
    expect(imageFor('mine', join(folder, 'primary-backup.ts')).command[2]).toBe(
      `/labrys/docker/${basename(folder)}/primary-backup.ts`,
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});
