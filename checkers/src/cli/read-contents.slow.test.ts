import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { constants, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { readContents } from './read-contents.ts';
import { readPipe } from './read-stream.ts';
import { wholeOf } from '../history/format/source.ts';
import { UnreadableFile } from './errors.ts';

const folder = mkdtempSync(join(tmpdir(), 'knossos-js-contents-'));
afterAll(() => rmSync(folder, { recursive: true }));
const file = join(folder, 'history');

const text = '{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n';
const compressed = gzipSync(text);
const FORMATS = [
  ['gzip', gzipSync],
  ['zlib', deflateSync],
  ['zstd', checkedZstd],
] as const;

/** Compresses a string and adds a checksum, as the `zstd` command does. */
function checkedZstd(contents: string): Uint8Array {
  return zstdCompressSync(contents, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
}

/** Writes the bytes to a file and reads it back. Returns the contents as text, or the error message. */
async function read(bytes: Uint8Array, maxBytes?: number): Promise<string> {
  writeFileSync(file, bytes);
  try {
    return Buffer.from(wholeOf(await readContents(file, maxBytes))).toString();
  } catch (error) {
    if (!(error instanceof UnreadableFile)) throw error;
    return error.message.replace(folder, '…');
  }
}

test.each(FORMATS)('%s files are decompressed, also with several parts', async (_, compress) => {
  expect(await read(compress(text))).toBe(text);
  expect(await read(Buffer.concat([compress(text), compress(text)]))).toBe(text + text);
});

test.each(FORMATS)('a %s file truncated at any byte is rejected', async (_, compress) => {
  const whole = compress(text);
  for (let end = 4; end < whole.length; end++)
    expect(await read(whole.subarray(0, end))).toMatch(/^…\/history: the compressed data is truncated/);
});

test.each(FORMATS)(
  'a %s file with a flipped bit is rejected, or still has the same contents',
  async (_, compress) => {
    const whole = compress(text);
    const outcomes = new Set<string>();
    for (let bit = 32; bit < whole.length * 8; bit++) {
      const damaged = Uint8Array.from(whole);
      damaged[bit >> 3] = damaged[bit >> 3] ^ (1 << (bit & 7));
      const found = await read(damaged);
      outcomes.add(found === text ? 'unchanged' : (/(truncated|damaged|expands)/.exec(found)?.[0] ?? found));
    }
    expect([...outcomes]).toContain('damaged');
    for (const outcome of outcomes) expect(outcome).toMatch(/^(truncated|damaged|expands|unchanged)$/);
  },
);

test('other files are returned unchanged, and UTF-16 as UTF-8', async () => {
  expect(await read(Buffer.from(text))).toBe(text);
  expect(await read(Buffer.of(0x1f))).toBe('\x1f');
  expect(await read(Buffer.from(`\ufeff${text}`, 'utf16le'))).toBe(text);
  expect(await read(Buffer.from(text, 'utf16le'))).toBe(text);
  expect(await read(Buffer.from(text, 'utf16le').swap16())).toBe(text);
  expect(await read(gzipSync(Buffer.from(text, 'utf16le')))).toBe(text);
});

test.each([
  ['xz -d', Buffer.from('\xfd7zXZ\0', 'latin1')],
  ['bzip2 -d', Buffer.from('BZh91AY&SY')],
  ['unzip', Buffer.from('PK\x03\x04')],
  ['tar -xf', gzipSync(Buffer.from(`${'a'.repeat(257)}ustar`))],
  ['gzip -d', gzipSync(compressed)],
])('the command that unpacks other files is named: %s', async (command, bytes) => {
  expect(await read(bytes)).toMatch(new RegExp(`contains \\S+ data; unpack it with ${command} first$`));
});

test('a small file that expands beyond the limit is rejected', async () => {
  for (const [, compress] of FORMATS) {
    const bomb = compress('a'.repeat(2 ** 20 + 1));
    expect(bomb.length).toBeLessThan(2000);
    expect(await read(bomb, 2 ** 20)).toMatch(/^…\/history: expands to more than 1 MiB/);
    expect(await read(bomb, 2 ** 20 + 1)).toHaveLength(2 ** 20 + 1);
  }
});

test('a named pipe is read once, and not waited for if no program writes to it', async () => {
  const pipe = join(folder, 'pipe');
  execFileSync('sh', ['-c', 'mkfifo pipe'], { cwd: folder });
  await expect(readPipe(pipe, 40)).rejects.toThrow('is a pipe that no program is writing to');
  const reading = readPipe(pipe);
  await writeFile(pipe, text);
  const contents = await reading;
  expect(Buffer.concat([...contents]).toString()).toBe(text);
  expect(Buffer.concat([...contents]).toString()).toBe(text);
});

test('the standard input is read if the file is called -', () => {
  const argv = ['--conditions=@labrys/source', join(import.meta.dirname, '../../bin.js'), '-'];
  const { status, stdout } = spawnSync(process.execPath, argv, { input: compressed, encoding: 'utf8' });
  expect([status, stdout.split('\n')[0]]).toEqual([2, 'stdin: undecided']);
});
