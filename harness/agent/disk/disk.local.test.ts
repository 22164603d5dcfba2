import * as fc from 'fast-check';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fsyncSync, ftruncateSync, mkdirSync, openSync, readdirSync } from 'node:fs';
import {
  chmodSync,
  existsSync,
  fchmodSync,
  fstatSync,
  futimesSync,
  linkSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  symlinkSync,
  truncateSync,
  unlinkSync,
} from 'node:fs';
import { writeFileSync, writeSync } from 'node:fs';
import { open, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { NodeDisk } from '../../runtime.ts';
import { diskDataIn, mountDisk } from '../../provision/disk.ts';
import { localRuntime } from '../../provision/local/local.ts';
import { thisMachine } from '../../provision/local/this-machine.ts';
import type { AgentProcess } from '../agent.ts';
import { buildNativeProgram, labfs as labfsProgram } from '../native/build.ts';
import { unlessInside } from '../../provision/local/testing/test-environment.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

const reason = unlessInside.here ? await localRuntime().whyUnavailable?.('disk') : undefined;
const unless =
  unlessInside.reason || (reason === undefined ? '' : ` (skipped: labfs cannot be mounted: ${reason})`);
const PAGE = 4096;

describe.skipIf(unless !== '')(`a disk that can fail${unless}`, () => {
  const scratch = testFolder('disk');
  const [below, mountpoint] = [join(scratch, 'a', 'below'), join(scratch, 'a', 'disk')];
  let labfs: AgentProcess;
  let disk: NodeDisk;
  const resources = new AsyncDisposableStack();
  const folders = { data: join(scratch, 'b', 'below'), hold: join(scratch, 'b') };
  beforeAll(async () => {
    for (const folder of [below, mountpoint, folders.data]) mkdirSync(folder, { recursive: true });
    const machine = resources.use(await thisMachine(() => {}));
    labfs = resources.use(await machine.startHelper('labfs', ['labfs', below, mountpoint]));
    const container = { id: '', pid: process.pid, started: 0 };
    disk = await mountDisk({ name: 'n1', machine, container, folders }, resources);
  });
  afterAll(async () => {
    await resources.disposeAsync();
  });

  test('the disposal of a helper waits for its end, so that its directories can be removed', async () => {
    await using machine = await thisMachine(() => {});
    const file = join(scratch, 'unmounted');
    const helper = await machine.startHelper('sh', ['/bin/sh', '-c', 'cat; sleep 0.2; touch "$0"', file]);
    await helper[Symbol.asyncDispose]();
    expect(existsSync(file)).toBe(true);
  });

  test('a read sees a completed write, even if its file was opened and read during that write', async () => {
    const path = join(diskDataIn(folders), 'shared');
    await using writer = await open(path, 'w');
    await writer.write(Buffer.alloc(PAGE, 'o'), 0, PAGE, 0);
    await disk.setFault('write', { delayMs: 400 });
    const written = writer.write(Buffer.alloc(PAGE, 'n'), 0, PAGE, 0);
    await sleep(100);
    await using reader = await open(path, 'r');
    const first = async () => String((await reader.read(Buffer.alloc(1), 0, 1, 0)).buffer);
    await first();
    await written;
    await disk.setFault('write', {});
    expect(await first()).toBe('n');
    rmSync(path);
  });

  test('behaves like any file system, and after a crash has exactly the synced data and names', async () => {
    mkdirSync(join(mountpoint, 'd'));
    await fc.assert(
      fc.property(fc.array(anyStep, { minLength: 1, maxLength: 40 }), async (steps) => {
        for (const path of paths(mountpoint))
          if (path !== 'd') rmSync(join(mountpoint, path), { recursive: true, force: true });
        for (const folder of ['.', 'd'] as const) apply(mountpoint, { does: 'sync', name: folder });
        const model = new Model();
        for (const step of [...steps, { does: 'crash', pages: 0, names: 0 } as const]) {
          if (step.does === 'crash') {
            const [, , undoneNames] = await labfs.agent.request('crash', step.pages, step.names);
            expect(Number(undoneNames)).toBe(model.loseNames(step.names));
            if (step.pages + step.names > 0) model.keepTruncations();
            model.loseContents(step.pages > 0 ? contents(mountpoint) : undefined);
          } else if (step.does === 'mark-durable') {
            await labfs.agent.request('mark-durable');
            model.markDurable();
          } else {
            apply(mountpoint, step);
            model.apply(step);
          }
          expect(contents(mountpoint)).toEqual(model.contents());
          for (const [path, links] of model.linkCounts())
            expect(statSync(join(mountpoint, path)).nlink).toBe(links);
        }
        // After the crash, everything is durable, so the underlying directory must have the same contents.
        expect(contents(below)).toEqual(model.contents());
      }),
      { numRuns: Number(process.env['FC_RUNS'] ?? 100) },
    );
  });

  test('syncing a directory makes its names durable, together with all earlier changes', async () => {
    const logFiles = (): string[] => paths(mountpoint).filter((path) => /^(d\/)?log/.test(path));
    await labfs.agent.request('crash', 0, 0);
    writeFileSync(join(mountpoint, 'log.1'), 'one');
    for (const name of ['log.1', '.'] as const) sync(join(mountpoint, name));
    writeFileSync(join(mountpoint, 'log.new'), 'two');
    sync(join(mountpoint, 'log.new'));
    renameSync(join(mountpoint, 'log.new'), join(mountpoint, 'log.1'));
    expect(readFileSync(join(mountpoint, 'log.1'), 'utf8')).toBe('two');
    // The crash keeps half of the two unsynced directory changes: the creation of log.new survives, and its rename is
    // undone.
    expect((await labfs.agent.request('crash', 0, 0.5))[2]).toBe('1');
    expect(logFiles().map((path) => [path, readFileSync(join(mountpoint, path), 'utf8')])).toEqual([
      ['log.1', 'one'],
      ['log.new', 'two'],
    ]);
    unlinkSync(join(mountpoint, 'log.1'));
    renameSync(join(mountpoint, 'log.new'), join(mountpoint, 'd', 'log'));
    // Syncing one directory also makes earlier changes in other directories durable.
    sync(join(mountpoint, 'd'));
    expect((await labfs.agent.request('crash', 0, 0))[2]).toBe('0');
    expect(logFiles()).toEqual(['d/log']);
    unlinkSync(join(mountpoint, 'd', 'log'));
  });

  test('the kernel’s cache hides neither a crash nor a change through another link', async () => {
    const [first, second] = [join(diskDataIn(folders), 'first'), join(diskDataIn(folders), 'second')];
    writeFileSync(first, 'unsynced');
    expect(statSync(first).size).toBe(8);
    await disk.crash({ pages: 0, names: 1 });
    expect(statSync(first).size).toBe(0);
    linkSync(first, second);
    for (const text of ['a', 'ab']) {
      writeFileSync(second, text, { flush: true });
      expect(statSync(first)).toMatchObject({ size: text.length, nlink: 2 });
    }
    for (const path of [first, second]) unlinkSync(path);
  });

  test('a crash loses all unsynced pages, or about half of them', async () => {
    const all = await disk.writeUnsynced();
    expect(await disk.crash({ pages: 0, names: 1 })).toEqual({ lost: all.pages, kept: 0, undoneNames: 0 });
    expect(await disk.countUnsynced()).toEqual({ pages: 0, names: 1 });
    await disk.writeUnsynced();
    const { lost, kept, undoneNames } = await disk.crash({ pages: 0.5, names: 0 });
    expect(lost + kept).toBe(all.pages);
    expect(undoneNames).toBeGreaterThan(0);
    expect(await disk.countUnsynced()).toEqual({ pages: kept, names: 0 });
    expect(Math.min(lost, kept)).toBeGreaterThan(0);
  });

  /** Perl programs that write `new` to the file in `$ARGV[0]`, print a line, and then make the write durable. */
  const syncingPrograms = {
    fsync: `open(my $f, '+<', $ARGV[0]); syswrite($f, 'new'); print "ready\\n"; $f->sync or exit 1`,
    O_DSYNC: `sysopen(my $f, $ARGV[0], O_WRONLY | O_DSYNC); print "ready\\n"; syswrite($f, 'new') or exit 1`,
  };
  const startSyncing = (program: string, path: string) =>
    spawn('perl', ['-MFcntl=O_WRONLY,O_DSYNC', '-MIO::Handle', '-e', `$| = 1; ${program}`, path]);

  describe.each(Object.entries(syncingPrograms))('a slow sync by %s', (_, program) => {
    const path = join(diskDataIn(folders), 'slowly-synced');

    test('has no effect if its caller is killed before it returns', async () => {
      // We retry, because the kill may arrive before the sync begins or, rarely, after it ends. Neither case interrupts
      // the sync.
      await expect
        .poll(async () => {
          writeFileSync(path, 'old', { flush: true });
          const restore = await disk.slowSyncs?.(60_000);
          const child = startSyncing(program, path);
          const ended = once(child, 'exit');
          await once(child.stdout, 'data');
          await sleep(50);
          child.kill('SIGKILL');
          await ended;
          return await restore?.();
        })
        .toBe(1);
      await disk.crash({ pages: 0, names: 1 });
      expect(readFileSync(path, 'utf8')).toBe('old');
    });

    test('is durable once it has returned, even if its caller was stopped in the meantime', async () => {
      writeFileSync(path, 'old', { flush: true });
      const restore = await disk.slowSyncs?.(60_000);
      const child = startSyncing(program, path);
      const ended = once(child, 'exit');
      await once(child.stdout, 'data');
      for (const signal of ['SIGSTOP', 'SIGCONT'] as const) {
        await sleep(50);
        child.kill(signal);
      }
      expect(await restore?.()).toBe(0);
      expect(await ended).toEqual([0, null]);
      await disk.crash({ pages: 0, names: 1 });
      expect(readFileSync(path, 'utf8')).toBe('new');
    });
  });

  test('injected errors and delays affect only their operation, until they are removed', async () => {
    const operations = ['read', 'write', 'allocate', 'sync'] as const;
    for (const operation of operations) {
      await disk.setFault(operation, { error: 'EIO' });
      expect((await disk.probe(operation)).error).toBe('EIO');
      await disk.setFault(operation, { delayMs: 30 });
      const slow = await disk.probe(operation);
      expect(slow.error).toBeUndefined();
      expect(slow.ms).toBeGreaterThanOrEqual(30);
      await disk.setFault(operation, {});
      for (const other of operations) expect((await disk.probe(other)).error).toBeUndefined();
    }
  });

  test('on a full disk only writes that need new blocks fail, until blocks are freed', async () => {
    const folder = diskDataIn(folders);
    const [log, old, fresh] = ['log', 'old', 'new'].map((name) => join(folder, name)) as [
      string,
      string,
      string,
    ];
    const overwrite = (path: string, text: string, at: number): void => {
      const fd = openSync(path, 'r+');
      try {
        writeSync(fd, text, at);
      } finally {
        closeSync(fd);
      }
    };
    const page = 'x'.repeat(PAGE);
    writeFileSync(log, page.repeat(3));
    writeFileSync(old, page.repeat(2));
    await disk.setFault('allocate', { error: 'ENOSPC' });
    expect(statfsSync(folder).bavail).toBe(0);
    overwrite(log, 'y'.repeat(PAGE), PAGE);
    expect(() => overwrite(log, page, 3 * PAGE)).toThrow('ENOSPC');
    expect(() => mkdirSync(join(folder, 'folder'))).toThrow('ENOSPC');
    expect(() => writeFileSync(fresh, page)).toThrow('ENOSPC');
    expect(await disk.faultHits('allocate')).toBe(3);
    rmSync(old);
    writeFileSync(fresh, page.repeat(2));
    expect(() => overwrite(log, page, 3 * PAGE)).toThrow('ENOSPC');
    renameSync(fresh, log);
    overwrite(log, page, 2 * PAGE);
    await disk.setFault('allocate', {});
    overwrite(log, page.repeat(20), 0);
    expect(statSync(log).size).toBe(20 * PAGE);
    expect(await disk.faultHits('allocate')).toBe(0);
  });

  test('on a full disk a write into a hole fails, and a hole frees no blocks', async () => {
    const path = join(diskDataIn(folders), 'sparse');
    const page = fc.integer({ min: 0, max: 12 });
    const step = fc.tuple(fc.constantFrom('write', 'truncate', 'fallocate'), page, fc.constantFrom(1, 2));
    const perform = ([does, first, count]: readonly [string, number, number]): void => {
      if (does === 'truncate') return truncateSync(path, first * PAGE);
      if (does === 'fallocate')
        return void execFileSync('fallocate', ['-o', `${first * PAGE}`, '-l', `${count * PAGE}`, path]);
      const fd = openSync(path, 'r+');
      try {
        for (let i = first; i < first + count; i++) writeSync(fd, 'x', i * PAGE + 1);
        fsyncSync(fd);
      } finally {
        closeSync(fd);
      }
    };
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 6 }), page, async (steps, cut) => {
        rmSync(path, { force: true });
        writeFileSync(path, '');
        let blocks: number[] = [];
        for (const [does, first, count] of steps) {
          perform([does, first, count]);
          blocks =
            does === 'truncate'
              ? blocks.filter((block) => block < first)
              : [...new Set([...blocks, first, first + count - 1])];
        }
        await disk.markDurable();
        await disk.setFault('allocate', { error: 'ENOSPC' });
        try {
          const pages = Array.from({ length: 15 }, (_, i) => i);
          expect(pages.map((i) => outcomeOf(() => perform(['write', i, 1])))).toEqual(
            pages.map((i) => (blocks.includes(i) ? 'ok' : 'ENOSPC')),
          );
          truncateSync(path, cut * PAGE);
          expect(statfsSync(path).bavail).toBe(blocks.filter((block) => block >= cut).length);
          rmSync(path);
          expect(statfsSync(diskDataIn(folders)).bavail).toBe(blocks.length);
        } finally {
          await disk.setFault('allocate', {});
        }
      }),
      { numRuns: 20 },
    );
  });

  /**
   * Runs `attempt` 40 times, and returns its distinct results. If a result has a probability of one half, the chance of
   * missing it is only one in 10¹².
   */
  async function outcomesOf(attempt: (path: string) => Promise<string>): Promise<string[]> {
    const outcomes = new Set<string>();
    for (let i = 0; i < 40; i++) {
      const path = join(diskDataIn(folders), 'attempt');
      outcomes.add(await attempt(path));
      rmSync(path, { force: true });
    }
    return [...outcomes].toSorted();
  }

  test.each([
    [0, 1, 'ab'],
    [0, 0, 'abc'],
  ])(
    'a truncation makes no write durable: keeping %i of pages and %i of names leaves %s',
    async (pages, names, text) => {
      const path = join(diskDataIn(folders), 'truncated');
      writeFileSync(path, 'abc');
      await disk.markDurable();
      writeFileSync(path, 'xyz', { flag: 'r+' });
      truncateSync(path, 2);
      expect(readFileSync(path, 'utf8')).toBe('xy');
      await disk.crash({ pages, names });
      expect(readFileSync(path, 'utf8')).toBe(text);
    },
  );

  test.each([
    ['may lose the data', false, ['new', 'old']],
    ['saves what was written again', true, ['new']],
  ])('a sync after a failed one %s', async (_, writesAgain, possible) => {
    const outcomes = await outcomesOf(async (path) => {
      writeFileSync(path, 'old', { flush: true });
      const fd = openSync(path, 'r+');
      writeSync(fd, 'new', 0);
      await disk.setFault('sync', { error: 'EIO' });
      expect(() => fsyncSync(fd)).toThrow('EIO');
      await disk.setFault('sync', {});
      if (writesAgain) writeSync(fd, 'n', 0);
      fsyncSync(fd);
      expect(readFileSync(path, 'utf8')).toBe('new');
      closeSync(fd);
      await disk.crash({ pages: 0, names: 1 });
      return readFileSync(path, 'utf8');
    });
    expect(outcomes).toEqual(possible);
  });

  test('if a failed sync loses the data of another descriptor, the next sync of that one fails', async () => {
    const outcomes = await outcomesOf(async (path) => {
      writeFileSync(path, 'old', { flush: true });
      const [failing, writer] = [openSync(path, 'r+'), openSync(path, 'r+')];
      writeSync(writer, 'new', 0);
      await disk.setFault('sync', { error: 'EIO' });
      expect(() => fsyncSync(failing)).toThrow('EIO');
      await disk.setFault('sync', {});
      const results = [writer, writer, failing].map((fd) => outcomeOf(() => fsyncSync(fd)));
      for (const fd of [failing, writer]) closeSync(fd);
      await disk.crash({ pages: 0, names: 1 });
      return `${results.join(' ')}: ${readFileSync(path, 'utf8')}`;
    });
    expect(outcomes).toEqual(['EIO ok ok: old', 'ok ok ok: new']);
  });

  test.each<[string, (from: string, to: string) => void]>([
    ['a file', (_, to) => closeSync(openSync(to, 'w'))],
    ['a link', linkSync],
    ['a symbolic link', symlinkSync],
    ['a rename', renameSync],
  ])('on a full disk, the new name of %s may find no room', async (_, create) => {
    const outcomes = await outcomesOf(async (path) => {
      writeFileSync(`${path}.old`, '');
      await disk.setFault('allocate', { error: 'ENOSPC' });
      const outcome = outcomeOf(() => create(`${path}.old`, path));
      await disk.setFault('allocate', {});
      return outcome;
    });
    expect(outcomes).toEqual(['ENOSPC', 'ok']);
  });

  test('counts failed operations of the node, but not those of the harness', async () => {
    const file = join(diskDataIn(folders), 'file');
    writeFileSync(file, 'text');
    await disk.setFault('sync', { error: 'EIO' });
    expect((await disk.probe('sync')).error).toBe('EIO');
    expect(await disk.faultHits('sync')).toBe(0);
    expect(() => sync(file)).toThrow('EIO');
    expect(await disk.faultHits('sync')).toBe(1);
    await disk.setFault('sync', {});
    sync(file);
    expect(await disk.faultHits('sync')).toBe(0);
  });

  test('rejects invalid requests, and continues', async () => {
    await expect(labfs.agent.request('crash', 'all', 0)).rejects.toThrow(
      'invalid fractions to keep: all of pages',
    );
    await expect(labfs.agent.request('crash', 0, 2)).rejects.toThrow('0 of pages, 2 of names');
    await expect(labfs.agent.request('set-fault', 'read', 'EWHAT', 1, 0)).rejects.toThrow('no such fault');
    await expect(labfs.agent.request('set-fault', 'nap', 'EIO', 1, 0)).rejects.toThrow('no such fault');
    await expect(labfs.agent.request('nonsense')).rejects.toThrow('unknown command nonsense');
    expect(await labfs.agent.request('crash', 0, 1)).toEqual(['0', '0', '0']);
  });

  test.each<[string, (path: string) => void]>([
    ['it has been removed', unlinkSync],
    ['it has been replaced', (path) => (writeFileSync(`${path}.new`, ''), renameSync(`${path}.new`, path))],
    ['its directory has been removed', (path) => rmSync(dirname(path), { recursive: true })],
  ])('an open file keeps its attributes after %s', async (_, remove) => {
    const folder = join(mountpoint, 'old');
    mkdirSync(folder);
    const [fd, ofFolder] = [openSync(join(folder, 'file'), 'w+'), openSync(folder, 'r')];
    remove(join(folder, 'file'));
    for (const size of [3, 6]) {
      writeSync(fd, 'abc');
      fchmodSync(fd, 0o600);
      futimesSync(fd, size, size);
      await sleep(80);
      expect(fstatSync(fd)).toMatchObject({ size, nlink: 0, mode: 0o100600, mtimeMs: 1000 * size });
      expect(readFileSync(`/proc/self/fd/${fd}`)).toHaveLength(size);
      expect(fstatSync(ofFolder).isDirectory()).toBe(true);
      await labfs.agent.request('mark-durable');
    }
    for (const one of [fd, ofFolder]) closeSync(one);
    rmSync(folder, { recursive: true, force: true });
  });

  test('a write changes the modification time and the blocks of a file, and a sync does not', async () => {
    const path = join(mountpoint, 'dated');
    const fd = openSync(path, 'w');
    futimesSync(fd, 1, 1);
    writeSync(fd, 'data');
    expect(fstatSync(fd).mtimeMs).toBeGreaterThan(1000);
    expect(fstatSync(fd).blocks).toBe(PAGE / 512);
    futimesSync(fd, 2, 2);
    fsyncSync(fd);
    closeSync(fd);
    await sleep(80);
    expect(statSync(path).mtimeMs).toBe(2000);
    unlinkSync(path);
  });

  test('a fault for reads affects pages that the kernel had cached', async () => {
    const path = join(mountpoint, 'cached');
    writeFileSync(path, 'data');
    await using file = await open(path);
    await file.read({ position: 0 });
    await labfs.agent.request('set-fault', 'read', 'EIO', 1, 0);
    await expect(file.read({ position: 0 })).rejects.toThrow('EIO');
    await labfs.agent.request('set-fault', 'read', '-', 0, 0);
    unlinkSync(path);
  });

  test('many slow syncs do not delay a read', async () => {
    const path = join(diskDataIn(folders), 'busy');
    writeFileSync(path, 'data');
    const restore = await disk.slowSyncs?.(60_000);
    const children = Array.from({ length: 30 }, (_, i) =>
      startSyncing(syncingPrograms.fsync.replace('+<', '>'), `${path}${i}`),
    );
    const ended = Promise.all(children.map((child) => once(child, 'exit')));
    const read = Promise.all(children.map(({ stdout }) => once(stdout, 'data'))).then(() =>
      readFile(path, 'utf8'),
    );
    const text = await Promise.race([read, sleep(10_000, 'blocked', { ref: false })]);
    await restore?.();
    await ended;
    expect(text).toBe('data');
  });

  test('a file that cannot be created for lack of descriptors leaves no name', async () => {
    const [from, to] = [join(scratch, 'limited-below'), join(scratch, 'limited')];
    for (const folder of [from, to]) mkdirSync(folder);
    const program = await buildNativeProgram(labfsProgram);
    const child = spawn('sh', ['-c', 'ulimit -n 20; exec "$0" "$@"', program, from, to]);
    child.stdin.write('1 mark-durable\n');
    await once(child.stdout, 'data');
    const fds: number[] = [];
    const outcome = outcomeOf(() => {
      while (fds.length < 20) fds.push(openSync(join(to, `${fds.length}`), 'wx'));
    });
    for (const fd of fds) closeSync(fd);
    child.stdin.end();
    await once(child, 'exit');
    expect(outcome).toBe('EMFILE');
    expect(paths(from)).toHaveLength(fds.length);
  });

  test.for([
    ['its creator', 0o777, 1],
    ['a setgid directory', 0o2777, 0],
  ] as const)('a new file gets the group of %s', ([, mode, gid], { skip }) => {
    const user = { uid: 1, gid: 1 };
    skip(spawnSync('true', user).status !== 0, 'this namespace has only one user');
    const cwd = join(mountpoint, 'shared');
    mkdirSync(cwd);
    chmodSync(cwd, mode);
    execFileSync('sh', ['-c', 'mkdir inner && touch inner/file'], { cwd, ...user });
    expect(statSync(join(cwd, 'inner', 'file'))).toMatchObject({ uid: 1, gid });
    rmSync(cwd, { recursive: true });
  });

  test('a long directory is listed completely', () => {
    const folder = join(mountpoint, 'long');
    const names = Array.from({ length: 500 }, (_, i) => `${'x'.repeat(i % 50)}${i}`);
    mkdirSync(folder);
    for (const name of names) writeFileSync(join(folder, name), '');
    expect(readdirSync(folder).toSorted()).toEqual(names.toSorted());
    rmSync(folder, { recursive: true });
  });

  test('readers always find a file that is being replaced, and hard links share their locks', async () => {
    const [path, link] = [join(mountpoint, 'current'), join(mountpoint, 'link')];
    writeFileSync(path, 'data');
    const repeat = async (act: () => Promise<void>): Promise<void> => {
      for (let i = 0; i < 300; i++) await act();
    };
    const read = async (): Promise<void> => expect(await readFile(path, 'utf8')).toBe('data');
    await Promise.all([() => writeFile(link, 'data').then(() => rename(link, path)), read, read].map(repeat));
    linkSync(path, link);
    expect(spawnSync('flock', [path, 'flock', '--nonblock', '-E', '9', link, 'true']).status).toBe(9);
    for (const one of [path, link]) unlinkSync(one);
  });

  test('an open file without a name stays usable, and its inode is not confused with a new file’s', async () => {
    const path = join(mountpoint, 'open');
    const fd = openSync(path, 'w+');
    writeSync(fd, 'not synced');
    unlinkSync(path);
    writeFileSync(join(mountpoint, 'other'), 'other');
    expect(readFileSync(fd, 'utf8')).toBe('');
    writeSync(fd, '!', 10);
    closeSync(fd);
    expect(contents(mountpoint)['other']?.toString()).toBe('other');
    unlinkSync(join(mountpoint, 'other'));
  });
});

type Name = 'a' | 'b' | 'c' | 'd/a' | 'd/b';
type Folder = 'e' | 'f';
type Step =
  | { readonly does: 'write'; readonly name: Name; readonly at: number; readonly text: string }
  | { readonly does: 'truncate'; readonly name: Name; readonly size: number }
  | { readonly does: 'sync'; readonly name: Name | '.' | 'd' }
  | { readonly does: 'unlink'; readonly name: Name }
  | { readonly does: 'rename'; readonly name: Name; readonly to: Name }
  | { readonly does: 'rename'; readonly name: Folder; readonly to: Folder }
  | { readonly does: 'link'; readonly name: Name; readonly to: Name }
  | { readonly does: 'folder'; readonly name: Folder }
  | { readonly does: 'mark-durable' }
  | { readonly does: 'crash'; readonly pages: number; readonly names: number };

const name = fc.constantFrom<Name>('a', 'b', 'c', 'd/a', 'd/b');
const folder = fc.constantFrom<Folder>('e', 'f');
const does = <T extends Step['does']>(what: T): fc.Arbitrary<T> => fc.constant(what);
/** Generates offsets near page boundaries, where bugs are most likely. */
const offset = fc
  .tuple(fc.integer({ min: 0, max: 3 }), fc.integer({ min: -3, max: 3 }))
  .map(([page, off]) => Math.max(0, page * PAGE + off));
const anyStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ does: does('write'), name, at: offset, text: text() }) },
  fc.record({ does: does('truncate'), name, size: offset }),
  { weight: 2, arbitrary: fc.record({ does: does('sync'), name }) },
  fc.record({ does: does('sync'), name: fc.constantFrom('.' as const, 'd' as const) }),
  { weight: 2, arbitrary: fc.record({ does: does('unlink'), name }) },
  { weight: 2, arbitrary: fc.record({ does: does('rename'), name, to: name }) },
  fc.record({ does: does('rename'), name: folder, to: folder }),
  fc.record({ does: does('folder'), name: folder }),
  fc.record({ does: does('link'), name, to: name }),
  fc.record({ does: does('mark-durable') }),
  {
    weight: 2,
    arbitrary: fc.record({
      does: does('crash'),
      pages: fc.constantFrom(0, 0, 0.5),
      names: fc.constantFrom(0, 0.5, 1),
    }),
  },
);

function text(): fc.Arbitrary<string> {
  return fc
    .tuple(fc.constantFrom('x', 'y', 'z'), fc.constantFrom(1, 5, 4095, 4096, 4097, 9000))
    .map(([letter, length]) => letter.repeat(length));
}

/**
 * Applies a step to a real directory. If the target file is missing, a write creates it, and other steps do nothing.
 * The step `folder` creates a directory, or removes it if it exists.
 */
function apply(root: string, step: Exclude<Step, { does: 'crash' | 'mark-durable' }>): void {
  const path = join(root, step.name);
  const exists = existsSync(path);
  if (step.does === 'folder') return exists ? rmdirSync(path) : mkdirSync(path);
  if (step.does !== 'write' && !exists) return;
  if (step.does === 'unlink') return unlinkSync(path);
  if (step.does === 'rename') return renameSync(path, join(root, step.to));
  if (step.does === 'sync') return sync(path);
  if (step.does === 'link')
    return existsSync(join(root, step.to)) ? undefined : linkSync(path, join(root, step.to));
  const fd = openSync(path, exists ? 'r+' : 'w+');
  if (step.does === 'write') writeSync(fd, step.text, step.at, 'latin1');
  else ftruncateSync(fd, step.size);
  closeSync(fd);
}

/** Runs `work`, and returns `ok` or the code of the error that it threw. */
function outcomeOf(work: () => void): string {
  try {
    work();
    return 'ok';
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}

function sync(path: string): void {
  const fd = openSync(path, 'r');
  fsyncSync(fd);
  closeSync(fd);
}

/** Lists all paths under a directory, except for labfs's internal directory. */
const paths = (root: string): string[] =>
  readdirSync(root, { recursive: true })
    .map(String)
    .filter((path) => !path.startsWith('.lost'))
    .toSorted();

const contents = (root: string): Record<string, Buffer | 'folder'> =>
  Object.fromEntries(
    paths(root).map((path) => {
      const whole = join(root, path);
      return [path, statSync(whole).isDirectory() ? 'folder' : readFileSync(whole)];
    }),
  );

interface File {
  /** The content that readers see. `durable` is the content that would remain after a crash. */
  current: Buffer;
  durable: Buffer;
  /** The smallest size to which the file has been truncated since the last sync. */
  cutAt?: number | undefined;
}
type Names = ReadonlyMap<string, File | 'folder'>;

/**
 * A model of the disk. It tracks the contents of each file, the directory entries, and the changes to those entries
 * that are not yet durable.
 */
class Model {
  #names: Names = new Map([['d', 'folder']]);
  #changes: { readonly before: Names; readonly folders: readonly string[] }[] = [];

  contents(): Record<string, Buffer | 'folder'> {
    return Object.fromEntries(
      [...this.#names].map(([path, one]) => [path, one === 'folder' ? one : one.current]),
    );
  }

  /** Returns the number of hard links to each file. */
  linkCounts(): [string, number][] {
    const named = [...this.#names].filter(([, one]) => one !== 'folder');
    return named.map(([path, one]) => [path, named.filter(([, other]) => other === one).length]);
  }

  apply(step: Exclude<Step, { does: 'crash' | 'mark-durable' }>): void {
    const one = this.#names.get(step.name);
    if (step.does === 'write') {
      const file = one === undefined ? this.#make(step.name) : (one as File);
      const grown = resized(file.current, Math.max(file.current.length, step.at + step.text.length));
      grown.write(step.text, step.at, 'latin1');
      file.current = grown;
    } else if (step.does === 'folder') {
      this.#change([step.name], (names) => (one ? names.delete(step.name) : names.set(step.name, 'folder')));
    } else if (step.does === 'sync' && (step.name === '.' || step.name === 'd')) {
      const last = this.#changes.findLastIndex(({ folders }) => folders.includes(step.name));
      this.#changes.splice(0, last + 1);
    } else if (one === undefined) return;
    else if (step.does === 'unlink') this.#change([step.name], (names) => names.delete(step.name));
    else if (step.does === 'rename') {
      // Renaming a file onto another hard link to the same file does nothing.
      if (step.name === step.to || (one !== 'folder' && this.#names.get(step.to) === one)) return;
      this.#change([step.name, step.to], (names) => names.delete(step.name) && names.set(step.to, one));
    } else if (step.does === 'link') {
      if (!this.#names.has(step.to)) this.#change([step.to], (names) => names.set(step.to, one));
    } else if (one === 'folder') throw new Error('only files can be written and truncated');
    else if (step.does === 'sync') [one.durable, one.cutAt] = [one.current, undefined];
    else {
      if (step.size < one.current.length) one.cutAt = Math.min(step.size, one.cutAt ?? Infinity);
      one.current = resized(one.current, step.size);
    }
  }

  markDurable(): void {
    this.#changes = [];
    for (const one of this.#names.values())
      if (one !== 'folder') [one.durable, one.cutAt] = [one.current, undefined];
  }

  keepTruncations(): void {
    for (const one of this.#names.values())
      if (one !== 'folder') one.durable = one.durable.subarray(0, one.cutAt);
  }

  /**
   * Undoes the most recent changes to directory entries, keeping only the fraction `keep`. Returns how many changes
   * were undone.
   */
  loseNames(keep: number): number {
    const lost = this.#changes.length - Math.floor(keep * this.#changes.length);
    if (lost > 0) this.#names = this.#changes.at(-lost)?.before as Names;
    this.#changes = [];
    return lost;
  }

  #make(path: string): File {
    const file = { current: Buffer.alloc(0), durable: Buffer.alloc(0) };
    this.#change([path], (names) => names.set(path, file));
    return file;
  }

  #change(touched: readonly string[], does: (names: Map<string, File | 'folder'>) => unknown): void {
    const folders = touched.map((path) => (path.startsWith('d/') ? 'd' : '.'));
    this.#changes.push({ before: this.#names, folders });
    const after = new Map(this.#names);
    does(after);
    this.#names = after;
  }

  /**
   * Discards unsynced file contents. If some pages may have survived, `found` gives the actual contents. The model then
   * checks that each page is either its current or its durable version, and adopts those contents.
   */
  loseContents(found: Readonly<Record<string, Buffer | 'folder'>> | undefined): void {
    for (const [each, file] of this.#names) {
      if (file === 'folder') continue;
      file.cutAt = undefined;
      const actual = found === undefined ? file.durable : found[each];
      // Skip a file that was already handled under another of its names.
      if (actual === undefined || actual === 'folder' || file.current === file.durable) continue;
      const { current, durable } = file;
      if (actual.length < Math.min(current.length, durable.length))
        throw new Error(`${each} is shorter than before and after the last sync`);
      if (actual.length > Math.max(current.length, durable.length))
        throw new Error(`${each} is longer than before and after the last sync`);
      for (let from = 0; from < actual.length; from += PAGE) {
        const page = (of: Buffer): string =>
          resized(of, Math.max(of.length, actual.length)).toString(
            'latin1',
            from,
            Math.min(from + PAGE, actual.length),
          );
        if (![page(current), page(durable)].includes(page(actual)))
          throw new Error(`${each} has unknown data at ${from}`);
      }
      file.current = file.durable = actual;
    }
  }
}

function resized(buffer: Buffer, size: number): Buffer {
  const out = Buffer.alloc(size);
  buffer.copy(out, 0, 0, Math.min(size, buffer.length));
  return out;
}
