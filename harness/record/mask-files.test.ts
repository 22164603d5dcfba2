import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Mask } from '../support/mask.ts';
import { maskNodeFiles } from './mask-files.ts';

test('secrets are overwritten wherever the chunks of a file end, and links are not followed', () => {
  const run = mkdtempSync(join(tmpdir(), 'labrys-mask-'));
  onTestFinished(() => rmSync(run, { recursive: true }));
  const data = join(run, 'nodes/n1/data');
  mkdirSync(data, { recursive: true });
  const fileWith = (line: string): Buffer => {
    const bytes = Buffer.alloc(4_400_000, 0xff);
    for (let at = 32_768; at < 4_300_000; at += 32_768) bytes.write(line, at - (at % 65_536 ? 12 : 3));
    return bytes;
  };
  writeFileSync(join(data, 'table'), fileWith('made-up-é1 db://a:pw@n1 '));
  writeFileSync(join(run, 'outside'), 'made-up-é1');
  symlinkSync(join(run, 'outside'), join(data, 'link'));

  expect(maskNodeFiles(run, new Mask(['made-up-é1']))).toEqual([]);
  expect(readFileSync(join(data, 'table')).equals(fileWith('*********** db://a:**@n1 '))).toBe(true);
  expect(readFileSync(join(run, 'outside'), 'utf8')).toBe('made-up-é1');
});
