import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { applyDockerignore, readContext } from './build-context.ts';
import { chunks } from '../../archive/testing/chunks.ts';
import { readTar } from '../../archive/tar.ts';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'labrys-context-'));
  writeFileSync(join(folder, 'Dockerfile'), 'FROM scratch\n');
  writeFileSync(join(folder, 'node.js'), 'one');
});
afterAll(() => rmSync(folder, { recursive: true }));

test('the hash is the same for the same inputs, and changes with each of them', () => {
  const hash = (args: Record<string, string>, bases: string[]): string =>
    readContext({ context: folder, args }, bases).hash;
  const before = hash({ BASE: 'a' }, ['1']);
  expect(hash({ BASE: 'a' }, ['1'])).toBe(before);
  expect(hash({ BASE: 'b' }, ['1'])).not.toBe(before);
  expect(hash({ BASE: 'a' }, ['2'])).not.toBe(before);
  writeFileSync(join(folder, 'node.js'), 'two');
  expect(hash({ BASE: 'a' }, ['1'])).not.toBe(before);
});

test('extra files are in the context under their given path', async () => {
  const { archive } = readContext({ context: folder, extra: { 'kit/x': join(folder, 'node.js') } }, []);
  const paths: string[] = [];
  for await (const { header } of readTar(chunks(await archive()))) paths.push(header.name);
  expect(paths).toEqual(['Dockerfile', 'kit/x', 'node.js']);
});

test('a missing Dockerfile is an error', () => {
  expect(() => readContext({ context: folder, dockerfile: 'Other' }, [])).toThrow(/there is no .*Other/);
});

test('.dockerignore excludes directories and globs, and includes files by !', () => {
  const paths = ['Dockerfile', 'a.md', 'src/b.md', 'node_modules/x/y.js', 'src/c.ts'];
  expect(applyDockerignore(paths, '')).toEqual(paths);
  expect(applyDockerignore(paths, '# why\nnode_modules\n**/*.md\n')).toEqual(['Dockerfile', 'src/c.ts']);
  expect(applyDockerignore(paths, '**\n!Dockerfile\n!src/c.ts')).toEqual(['Dockerfile', 'src/c.ts']);
});
