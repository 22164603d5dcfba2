import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seeded } from '../random.ts';
import {
  FileSystem,
  PAGE_BYTES,
  type FileOperation,
  type FolderEntry,
  type OpenMode,
} from './file-system.ts';

const mode: OpenMode = {
  read: true,
  write: true,
  create: true,
  exclusive: false,
  truncate: false,
  append: false,
  sync: false,
  permissions: 0o644,
};
const newFileSystem = (seed = 1): FileSystem => new FileSystem(seeded(seed), () => 0);
const offset = fc.oneof(fc.nat(3 * PAGE_BYTES), fc.constantFrom(0, PAGE_BYTES - 1, PAGE_BYTES));
const bytes = fc
  .tuple(offset, fc.integer({ min: 1, max: 255 }))
  .map(([length, byte]) => Buffer.alloc(length, byte));

function outcomeOf(work: () => unknown): unknown {
  try {
    return work();
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? error;
  }
}

test.skipIf(process.platform !== 'linux')(
  'without a crash, it behaves as the file system of Linux',
  async () => {
    const path = fc
      .array(fc.constantFrom('/a', '/b'), { minLength: 1, maxLength: 2 })
      .map((names) => names.join(''));
    const step = fc.record({
      name: fc.constantFrom(
        'write',
        'truncate',
        'read',
        'mkdir',
        'readdir',
        'rmdir',
        'unlink',
        'rename',
        'link',
        'symlink',
      ),
      path,
      other: path,
      at: offset,
      data: bytes,
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
        const root = fs.mkdtempSync(join(tmpdir(), 'labrys-file-system-'));
        const simulated = newFileSystem();
        const perform = (...operation: FileOperation): unknown => simulated.perform(operation);
        try {
          for (const { name, path, other, at, data } of steps) {
            const withFile = (use: (fd: number) => unknown): unknown => {
              const fd = fs.openSync(root + path, fs.constants.O_RDWR | fs.constants.O_CREAT);
              using _ = { [Symbol.dispose]: () => fs.closeSync(fd) };
              return use(fd);
            };
            const open = (): number => perform('open', path, mode) as number;
            const pairs: Record<typeof name, readonly [real: () => unknown, simulated: () => unknown]> = {
              write: [
                () => withFile((fd) => fs.writeSync(fd, data, 0, data.length, at)),
                () => perform('write', open(), at, data),
              ],
              truncate: [
                () => withFile((fd) => fs.ftruncateSync(fd, at)),
                () => perform('truncate', open(), at),
              ],
              read: [
                () => withFile((fd) => fs.readFileSync(fd).toString('hex', at)),
                () => (perform('read', open(), 1e6, at) as Buffer).toString('hex'),
              ],
              mkdir: [() => fs.mkdirSync(root + path), () => perform('mkdir', path, 0o755)],
              readdir: [
                () => fs.readdirSync(root + path),
                () => (perform('readdir', path) as FolderEntry[]).map(([entry]) => entry),
              ],
              rmdir: [() => fs.rmdirSync(root + path), () => perform('rmdir', path)],
              unlink: [() => fs.unlinkSync(root + path), () => perform('unlink', path)],
              rename: [() => fs.renameSync(root + path, root + other), () => perform('rename', path, other)],
              link: [() => fs.linkSync(root + path, root + other), () => perform('link', path, other)],
              symlink: [
                () => fs.symlinkSync(root + other, root + path),
                () => perform('symlink', path, other),
              ],
            };
            const [real, ours] = pairs[name].map(outcomeOf);
            expect(ours, name).toEqual(real);
          }
        } finally {
          fs.rmSync(root, { recursive: true });
        }
      }),
    );
  },
);

test('after a crash, each page is as it was at the last sync, or as it was last written', async () => {
  const writes = fc.array(fc.tuple(offset, bytes), { maxLength: 4 });
  await fc.assert(
    fc.property(writes, writes, fc.constantFrom(0, 0.5, 1), fc.nat(), (synced, unsynced, pages, seed) => {
      const disk = newFileSystem(seed);
      const handle = disk.perform(['open', '/a', mode]) as number;
      const contents = (): Buffer => disk.perform(['read', handle, 1e6, 0]) as Buffer;
      for (const [at, data] of synced) disk.perform(['write', handle, at, data]);
      disk.perform(['sync', handle]);
      const durable = contents();
      for (const [at, data] of unsynced) disk.perform(['write', handle, at, data]);
      const written = contents();
      disk.crash({ pages, names: 1 });
      const found = contents();
      if (pages !== 0.5) expect(found.equals(pages === 0 ? durable : written)).toBe(true);
      expect(found.length).toBeGreaterThanOrEqual(durable.length);
      for (let at = 0; at < written.length; at += PAGE_BYTES) {
        const [page, ...possible] = [found, durable, written].map((all) =>
          Buffer.concat([all.subarray(at)], all.length > at ? PAGE_BYTES : undefined),
        );
        const isZeros = (some?: Buffer): boolean => some?.every((byte) => byte === 0) === true;
        expect(possible.some((one) => page?.equals(one) || (isZeros(page) && isZeros(one)))).toBe(true);
      }
    }),
  );
});

const resized = (buffer: Buffer, size: number): Buffer =>
  Buffer.concat([buffer, Buffer.alloc(size)]).subarray(0, size);

test('a truncation makes no write durable, and a crash keeps or undoes it as it does changes to names', async () => {
  const steps = fc.array(fc.oneof(fc.tuple(offset, bytes), offset, fc.constant('sync' as const)), {
    size: 'medium',
    maxLength: 12,
  });
  await fc.assert(
    fc.property(steps, fc.constantFrom(0, 1), (all, names) => {
      const disk = newFileSystem();
      const handle = disk.perform(['open', '/a', mode]) as number;
      disk.syncAll();
      const contents = (): Buffer => disk.perform(['read', handle, 1e6, 0]) as Buffer;
      let expected: Buffer = Buffer.alloc(0);
      for (const step of all)
        if (step === 'sync') {
          disk.perform(['sync', handle]);
          expected = contents();
        } else if (typeof step === 'number') {
          if (names === 1 && step !== contents().length) expected = resized(expected, step);
          disk.perform(['truncate', handle, step]);
        } else disk.perform(['write', handle, ...step]);
      disk.crash({ pages: 0, names });
      expect(contents().equals(expected)).toBe(true);
    }),
  );
});

test('a sync makes durable what was written before it began, and nothing else', async () => {
  const step = fc.oneof(fc.tuple(offset, bytes), fc.constantFrom('begin', 'sync'), fc.nat(3));
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium', maxLength: 16 }), (steps) => {
      const disk = newFileSystem();
      const handle = disk.perform(['open', '/a', mode]) as number;
      const contents = (): Buffer => disk.perform(['read', handle, 1e6, 0]) as Buffer;
      const running: { operation: FileOperation; at: number; covered: Buffer }[] = [];
      let latest = { at: -1, covered: contents() };
      for (const [at, one] of steps.entries())
        if (Array.isArray(one)) disk.perform(['write', handle, ...one]);
        else if (one === 'begin')
          running.push({ operation: disk.begin(['sync', handle]), at, covered: contents() });
        else {
          const [ending] =
            one === 'sync'
              ? [{ operation: ['sync', handle] as const, at, covered: contents() }]
              : running.splice(one % running.length, 1);
          if (ending) disk.perform(ending.operation);
          if (ending && ending.at > latest.at) latest = ending;
        }
      disk.crash({ pages: 0, names: 1 });
      expect(contents().equals(latest.covered)).toBe(true);
    }),
  );
});

test.each([
  ['a sync and a crash', ['sync', 'crash'], ['ab', 'a\0']],
  ['a sync', ['sync'], ['ab']],
  ['a sync and a restart', ['sync', 'restart'], ['ab', 'a\0']],
  ['a crash', ['crash'], ['a']],
  ['the same write, a sync and a crash', ['write', 'sync', 'crash'], ['ab']],
  ['the same write and a crash', ['write', 'crash'], ['a']],
] as const)('after a failed sync, %s leave what Linux may leave', (_, steps, possible) => {
  const outcomes = Array.from({ length: 20 }, (__, seed) => {
    const disk = newFileSystem(seed);
    const handle = disk.perform(['open', '/a', mode]) as number;
    const does = {
      write: () => disk.perform(['write', handle, 1, Buffer.from('b')]),
      sync: () => disk.perform(['sync', handle]),
      crash: () => disk.crash({ pages: 0, names: 1 }),
      restart: () => disk.closeAll(),
    };
    disk.perform(['write', handle, 0, Buffer.from('a')]);
    does.sync();
    does.write();
    disk.setFault('sync', { error: 'EIO' });
    expect(does.sync).toThrow('EIO');
    disk.setFault('sync', {});
    for (const step of steps) does[step]();
    return String(disk.perform(['read', disk.perform(['open', '/a', mode]) as number, 9, 0]));
  });
  expect(new Set(outcomes)).toEqual(new Set(possible));
});

test('if a failed sync loses the data of another handle, the next sync of that handle fails', () => {
  const outcomes = Array.from({ length: 20 }, (_, seed) => {
    const disk = newFileSystem(seed);
    const open = (): number => disk.perform(['open', '/a', mode]) as number;
    const sync = (handle: number) => outcomeOf(() => void disk.perform(['sync', handle])) ?? 'ok';
    const [failing, writer] = [open(), open()];
    disk.perform(['write', writer, 0, Buffer.from('a')]);
    disk.setFault('sync', { error: 'EIO' });
    sync(failing);
    disk.setFault('sync', {});
    const results = [writer, writer, failing, open()].map(sync).map(String);
    disk.crash({ pages: 0, names: 1 });
    return `${results.join(' ')}: ${String(disk.perform(['read', open(), 9, 0]))}`;
  });
  expect(new Set(outcomes)).toEqual(new Set(['ok ok ok ok: a', 'EIO ok ok ok: \0']));
});

test.each<[string, (file: number) => FileOperation, string[]]>([
  ['a folder', () => ['mkdir', '/new', 0o755], ['ENOSPC']],
  ['a write to a hole', (file) => ['write', file, 0, Buffer.alloc(1)], ['ENOSPC']],
  ['a new file', () => ['open', '/new', mode], ['ENOSPC', 'ok']],
  ['a link', () => ['link', '/a', '/new'], ['ENOSPC', 'ok']],
  ['a symbolic link', () => ['symlink', '/new', '/a'], ['ENOSPC', 'ok']],
  ['a new name', () => ['rename', '/a', '/new'], ['ENOSPC', 'ok']],
  ['a name that exists', () => ['rename', '/a', '/b'], ['ok']],
  ['a longer size', (file) => ['truncate', file, 9 * PAGE_BYTES], ['ok']],
  ['a removal', () => ['unlink', '/a'], ['ok']],
])('on a full disk, %s has the outcomes of Linux', (_, operation, possible) => {
  const outcomes = Array.from({ length: 20 }, (__, seed) => {
    const disk = newFileSystem(seed);
    const [file] = ['/a', '/b'].map((path) => disk.perform(['open', path, mode])) as [number];
    disk.perform(['truncate', file, PAGE_BYTES]);
    disk.setFault('allocate', { error: 'ENOSPC' });
    return outcomeOf(() => void disk.perform(operation(file))) ?? 'ok';
  });
  expect(new Set(outcomes)).toEqual(new Set(possible));
});

test('a full disk takes writes to blocks that a file has, or that were freed', () => {
  const disk = newFileSystem();
  const [a, b] = ['/a', '/b'].map((path) => disk.perform(['open', path, mode])) as [number, number];
  const write = (handle: number): unknown =>
    outcomeOf(() => disk.perform(['write', handle, 0, Buffer.alloc(PAGE_BYTES)]));
  write(a);
  disk.setFault('allocate', { error: 'ENOSPC' });
  expect([write(a), write(b)]).toEqual([PAGE_BYTES, 'ENOSPC']);
  disk.perform(['unlink', '/a']);
  expect(write(b)).toBe('ENOSPC');
  disk.perform(['close', a]);
  expect(write(b)).toBe(PAGE_BYTES);
});

test('a full disk takes the part of a write that fits, and fails the next write', () => {
  const disk = newFileSystem();
  const file = disk.perform(['open', '/a', mode]) as number;
  const write = (bytes: number): unknown =>
    outcomeOf(() => disk.perform(['write', file, null, Buffer.alloc(bytes)]));
  write(PAGE_BYTES - 10);
  disk.setFault('allocate', { error: 'ENOSPC' });
  expect([write(30), write(20)]).toEqual([10, 'ENOSPC']);
});

test('a kill tears at most one of the writes to a file, at the end of a page', () => {
  const sizes = Array.from({ length: 40 }, (_, seed) => {
    const fileSystem = newFileSystem(seed);
    const handle = fileSystem.perform(['open', '/log', { ...mode, append: true }]) as number;
    fileSystem.perform(['write', handle, null, Buffer.alloc(10)]);
    for (let i = 0; i < 4; i++) fileSystem.interrupt(['write', handle, null, Buffer.alloc(2 * PAGE_BYTES)]);
    return (fileSystem.perform(['stat', handle, true]) as { size: number }).size;
  });
  expect(new Set(sizes)).toEqual(new Set([10, PAGE_BYTES, 2 * PAGE_BYTES]));
});
