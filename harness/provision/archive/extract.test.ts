import * as fc from 'fast-check';
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { SkippedFiles } from './skipped-files.ts';
import { extract } from './extract.ts';
import { chunks } from './testing/chunks.ts';
import { pack, type Header } from 'tar-stream';

let parent: string;
let folder: string;
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'labrys-extract-'));
  folder = join(parent, 'in');
  mkdirSync(folder);
  writeFileSync(join(parent, 'secret'), 'kept');
});
afterEach(() => rmSync(parent, { recursive: true, force: true }));

interface TestEntry {
  readonly path: string;
  readonly type?: Header['type'];
  readonly target?: string;
  readonly content?: string;
  readonly mode?: number;
}

const limits = { bytes: 2 ** 20, files: 1000 };

test('files and directories are extracted without the leading directory, and keep only the executable bit', async () => {
  const archive = await archiveOf([
    { path: 'data/', type: 'directory', mode: 0o700 },
    { path: 'data/deep/er/', type: 'directory', mode: 0o001 },
    { path: 'data/deep/f', content: 'one', mode: 0o4755 },
    { path: 'data/g', content: 'two', mode: 0o002 },
  ]);
  const skipped = await extract(chunks(archive), folder, { limits, strip: 1 });
  expect(skipped.lines).toEqual([]);
  expect(tree(folder)).toEqual(['deep/', 'deep/er/', 'deep/f one', 'g two']);
  expect(lstatSync(join(folder, 'deep/f')).mode & 0o7111).toBe(0o111);
  expect(lstatSync(join(folder, 'g')).mode & 0o7511).toBe(0o400);
});

test('long runs of zeros take no space, wherever they are in a file', async () => {
  const zeros = '\0'.repeat(300_000);
  const content = `${zeros}one${zeros}two${zeros}`;
  await extract(chunks(await archiveOf([{ path: 'log', content }]), 4096), folder, { limits });
  expect(readFileSync(join(folder, 'log'), 'utf8') === content).toBe(true);
  expect(lstatSync(join(folder, 'log')).blocks * 512).toBeLessThan(zeros.length);
});

test('no archive can write outside of the directory, or create a link or device in it', async () => {
  const part = fc.constantFrom('..', '.', '', 'a', 'b', 'secret', 'in', 'x'.repeat(300), '\u202e');
  const path = fc.tuple(fc.boolean(), fc.array(part, { minLength: 1, maxLength: 5 }));
  const text = path.map(([absolute, parts]) => (absolute ? `${parent}/` : '') + parts.join('/'));
  const entry = fc.record({
    path: text,
    type: fc.constantFrom(
      'file',
      'link',
      'symlink',
      'character-device',
      'directory',
      'fifo',
      'contiguous-file',
    ),
    target: fc.oneof(text, fc.constant('../secret')),
    content: fc.constant('taken'),
  });
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 12 }), fc.nat({ max: 1 }), async (entries, strip) => {
      rmSync(folder, { recursive: true });
      mkdirSync(folder);
      await extract(chunks(await archiveOf(entries)), folder, { limits, strip });
      expect(readdirSync(parent).toSorted()).toEqual(['in', 'secret']);
      expect(readFileSync(join(parent, 'secret'), 'utf8')).toBe('kept');
      for (const line of tree(folder)) expect(line).toMatch(/(\/| (taken)?)$/);
    }),
  );
});

test('a symbolic link is skipped, and a file below its name is created in the directory', async () => {
  const skipped = await extractAll([
    { path: 'out', type: 'symlink', target: parent },
    { path: 'out/secret', content: 'taken' },
    { path: '../secret', content: 'taken' },
    { path: `${parent}/secret`, content: 'taken' },
  ]);
  expect(tree(folder)).toEqual(['out/', 'out/secret taken']);
  expect(skipped.lines).toEqual([
    'skipped links, devices and pipes: out',
    `skipped names outside the directory: ../secret, ${parent}/secret`,
  ]);
});

test('a hard link becomes a copy; one to a file outside of the directory is skipped', async () => {
  const skipped = await extractAll([
    { path: 'f', content: 'one' },
    { path: 'second', type: 'link', target: 'f' },
    { path: 'third', type: 'link', target: '../secret' },
    { path: 'fourth', type: 'link', target: 'missing' },
  ]);
  expect(tree(folder)).toEqual(['f one', 'second one']);
  expect(skipped.lines).toEqual(['skipped files that could not be written: third, fourth']);
});

test('existing files are not replaced', async () => {
  writeFileSync(join(folder, 'stdout.log'), 'said');
  const skipped = await extractAll([
    { path: 'stdout.log', content: 'taken' },
    { path: 'stdout.log/deeper', content: 'taken' },
    { path: 'f', content: 'one' },
  ]);
  expect(tree(folder)).toEqual(['f one', 'stdout.log said']);
  expect(skipped.lines).toEqual(['skipped files that could not be written: stdout.log, stdout.log/deeper']);
});

test('extraction stops at the limits, and the error names the one exceeded', async () => {
  const files = (n: number, content: string): TestEntry[] =>
    Array.from({ length: n }, (_, i) => ({ path: `f${i}`, content }));
  const extractWithin = async (
    entries: TestEntry[],
    maxFiles: number,
    bytes: number,
  ): Promise<SkippedFiles> =>
    extract(chunks(await archiveOf(entries)), folder, { limits: { files: maxFiles, bytes } });
  await expect(extractWithin(files(4, ''), 3, 10)).rejects.toThrow('it contains more than 3 files');
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  await expect(extractWithin(files(2, 'x'.repeat(2 ** 20)), 9, 2 ** 20)).rejects.toThrow(
    'it contains more than 1 MiB',
  );
  // Hard links are extracted as copies, and these copies also count toward the size limit.
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  const twice: TestEntry[] = [
    { path: 'f', content: 'x'.repeat(2 ** 20) },
    { path: 'g', type: 'link', target: 'f' },
  ];
  await expect(extractWithin(twice, 9, 2 ** 20)).rejects.toThrow('it contains more than 1 MiB');
});

test('of many skipped files, the first are named and the rest are counted', async () => {
  const skipped = await extractAll(Array.from({ length: 9 }, (_, i) => ({ path: `p${i}`, type: 'fifo' })));
  expect(skipped.lines).toEqual(['skipped links, devices and pipes: p0, p1, p2 and 6 more']);
});

const extractAll = async (entries: readonly TestEntry[]): Promise<SkippedFiles> =>
  extract(chunks(await archiveOf(entries), 700), folder, { limits });

/** Builds a tar archive whose entries can have arbitrary types, names and link targets. */
async function archiveOf(entries: readonly TestEntry[]): Promise<Buffer> {
  const archive = pack();
  for (const { path, type = 'file', target = 'target', content = '', mode = 0o644 } of entries)
    archive.entry({ name: path, type, linkname: target, mode }, /file/.test(type) ? content : '');
  archive.finalize();
  return await buffer(archive);
}

/** Lists everything under a directory, in the forms `folder/` and `file content`. */
function tree(root: string): string[] {
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .map((entry) => {
      const path = join(entry.parentPath, entry.name).slice(root.length + 1);
      if (entry.isDirectory()) return `${path}/`;
      return entry.isFile() ? `${path} ${readFileSync(join(root, path), 'utf8')}` : `${path} ???`;
    })
    .toSorted();
}
