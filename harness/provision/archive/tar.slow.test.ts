import * as fc from 'fast-check';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { packTar, readTar, type TarFile } from './tar.ts';
import { chunks, collectAll } from './testing/chunks.ts';

const name = fc.stringMatching(/^[a-z0-9_é]{1,60}$/);
const file = fc.record({
  path: fc.array(name, { minLength: 1, maxLength: 4 }).map((parts) => parts.join('/')),
  content: fc.uint8Array({ maxLength: 2000 }).map((bytes) => Buffer.from(bytes)),
  mode: fc.constantFrom(0o644, 0o755, 0o777),
});
const chunkLength = fc.integer({ min: 1, max: 3000 });

test('packed files are read back unchanged, in chunks of any length', async () => {
  await fc.assert(
    fc.property(fc.array(file), chunkLength, async (files, length) => {
      const read: TarFile[] = [];
      for await (const entry of readTar(chunks(await packTar(files), length))) {
        const { name: path, mode } = entry.header;
        read.push({ path, mode, content: await buffer(entry) });
      }
      expect(read).toEqual(files);
    }),
  );
});

test('packing is deterministic: archives contain no times and no owners', async () => {
  const archive = await packTar([{ path: 'é'.repeat(80), content: Buffer.from('one'), mode: 0o644 }]);
  for await (const { header } of readTar(chunks(archive)))
    expect(header).toMatchObject({ mtime: new Date(0), uid: 0, gid: 0, uname: '', gname: '' });
});

test('unread content is skipped', async () => {
  await fc.assert(
    fc.property(fc.array(file), chunkLength, async (files, length) => {
      const read: string[] = [];
      for await (const { header } of readTar(chunks(await packTar(files), length))) read.push(header.name);
      expect(read).toEqual(files.map(({ path }) => path));
    }),
  );
});

test('an archive that ends early is rejected, wherever it ends', async () => {
  await fc.assert(
    fc.property(fc.array(file, { minLength: 1 }), fc.nat(), fc.boolean(), async (files, cut, atBlock) => {
      const archive = await packTar(files);
      // An archive ends with two blocks of zeros, but one is enough for the reader, so we must cut off both.
      const length = cut % (archive.length - 2 * 512 + 1);
      const truncated = archive.subarray(0, atBlock ? length - (length % 512) : length);
      await expect(collectAll(readTar(chunks(truncated)))).rejects.toThrow('Unexpected end of data');
    }),
  );
});

test('an error of the source rejects, and stopping early closes the source', async () => {
  const archive = await packTar([{ path: 'f', content: Buffer.alloc(100_000), mode: 0o644 }]);
  let closed = 0;
  async function* source(): AsyncGenerator<Buffer> {
    try {
      yield* chunks(archive.subarray(0, 50_000));
      throw new Error('connection lost');
    } finally {
      closed++;
    }
  }
  await expect(collectAll(readTar(source()))).rejects.toThrow('connection lost');
  for await (const _ of readTar(source())) break;
  await expect.poll(() => closed).toBe(2);
});

test('data that is not an archive is rejected', async () => {
  const read = collectAll(readTar(chunks(Buffer.from('no such container'.repeat(100)))));
  await expect(read).rejects.toThrow('Invalid tar header');
});

test('the system’s tar reads our archives, with directories and long names, and we read its archives', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-tar-'));
  try {
    const long = `${'a'.repeat(80)}/${'b'.repeat(80)}`;
    execFileSync('tar', ['-x', '-C', folder], {
      input: await packTar([
        { path: 'd/', content: Buffer.alloc(0), mode: 0o777 },
        { path: 'd/f', content: Buffer.from('one'), mode: 0o644 },
        { path: long, content: Buffer.from('two'), mode: 0o644 },
      ]),
    });
    expect(readFileSync(join(folder, 'd/f'), 'utf8')).toBe('one');
    expect(readFileSync(join(folder, long), 'utf8')).toBe('two');
    execFileSync('sh', ['-c', 'ln f hard; ln -s f soft; mkfifo pipe; echo x > "two\nlines"'], {
      cwd: join(folder, 'd'),
    });
    for (const format of ['pax', 'gnu', 'ustar']) {
      const archive = execFileSync('tar', [
        '-c',
        '-C',
        folder,
        `--format=${format}`,
        '--sort=name',
        'd',
        long,
      ]);
      const read: unknown[] = [];
      for await (const entry of readTar(chunks(archive))) {
        const { name: path, type, linkname } = entry.header;
        read.push([path, type, linkname, (await buffer(entry)).toString()]);
      }
      expect(read, format).toEqual([
        ['d/', 'directory', null, ''],
        ['d/f', 'file', null, 'one'],
        ['d/hard', 'link', 'd/f', ''],
        ['d/pipe', 'fifo', null, ''],
        ['d/soft', 'symlink', 'f', ''],
        ['d/two\nlines', 'file', null, 'x\n'],
        [long, 'file', null, 'two'],
      ]);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
});
