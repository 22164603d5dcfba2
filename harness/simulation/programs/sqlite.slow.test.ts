import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runProgram, withPrograms } from './testing/cluster.ts';
import { Reuse } from './threads.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

test.each(['sqlite', 'better-sqlite3'])('%s behaves as in reality', async (name) => {
  const cwd = mkdtempSync(join(tmpdir(), 'labrys-sqlite-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const program = ['--no-warnings', join(import.meta.dirname, `testing/${name}.mjs`)];
  const real = await promisify(execFile)(process.execPath, program, { cwd, env: { TZ: 'UTC' } });
  const { stdout, stderr } = await runProgram(program);
  expect((stdout + stderr).split('\n')).toEqual(real.stdout.split('\n'));
});

/**
 * Returns a program that adds three rows in each transaction. It prints the state of the database at startup, and then
 * the number of rows after each commit.
 */
const writer = (pragmas: string): string => `const db = new (require('node:sqlite').DatabaseSync)('db');
  db.exec('${pragmas}; create table if not exists t(v)');
  const first = (sql) => Object.values(db.prepare(sql).get())[0];
  console.log('found', first('select count(*) from t'), first('pragma integrity_check'));
  setInterval(() => {
    db.exec('begin;' + 'insert into t values (randomblob(3000));'.repeat(3) + 'commit');
    console.log('committed', first('select count(*) from t'));
  }, 1)`;

/**
 * Causes five power failures at arbitrary moments. For each failure, returns how many more rows the recovered database
 * has than the program had reported as committed.
 */
const rowsAhead = (pragmas: string, reuse?: Reuse) =>
  withPrograms(
    { n1: writer(pragmas) },
    async ({ nodes: { n1 }, sleep, trace }) => {
      const count = (word: string): number => n1.printed().split(word).length;
      for (let incarnation = 1; incarnation <= 6; incarnation++) {
        for (
          const before = count('committed');
          count('committed') < before + 3 && (await n1.state()) !== 'dead';
        )
          await sleep(0.37 * incarnation);
        await sleep(1.3 * incarnation);
        await n1.kill();
        await n1.disk?.crash({ pages: (incarnation % 3) / 2, names: incarnation % 2 });
        if (incarnation < 6) await n1.start();
      }
      expect(n1.printed('stderr')).not.toMatch(/Error/);
      const starts = [...n1.printed().matchAll(/committed (\d+)\nfound (\d+) (.*)/g)];
      expect(starts.map((start) => start[3])).toEqual(Array(5).fill('ok'));
      return { ahead: starts.map(([, committed, found]) => Number(found) - Number(committed)), trace };
    },
    { reuse },
  );

test.each(['pragma synchronous = extra', 'pragma journal_mode = wal'])(
  'with %s, a power failure keeps all commits, and no part of a transaction',
  async (pragmas) => {
    const { ahead } = await rowsAhead(pragmas);
    expect(ahead.filter((rows) => rows !== 0 && rows !== 3)).toEqual([]);
  },
);

test('a WAL with synchronous = normal loses whole commits, and a seed repeats that, also in reused threads', async () => {
  const pragmas = 'pragma journal_mode = wal; pragma synchronous = normal';
  const reuse = new Reuse();
  const [first, second] = [await rowsAhead(pragmas), await rowsAhead(pragmas, reuse)];
  expect(Math.min(...first.ahead)).toBeLessThan(0);
  expect(first.ahead.filter((rows) => rows % 3 !== 0)).toEqual([]);
  expect(second.trace.firstDifference(first.trace)).toBeUndefined();
  expect(reuse.threads).toBeGreaterThan(0);
});

test('SQLite reports a full disk and a failed sync, and goes on afterwards', async () => {
  const source = `const db = new (require('node:sqlite').DatabaseSync)('db');
    db.exec('create table t(v)');
    setInterval(() => {
      try { db.exec('insert into t values (zeroblob(9000))'); console.log('ok') } catch ({ errstr }) { console.log(errstr) }
    }, 100)`;
  const printed = await withPrograms({ n1: source }, async ({ nodes: { n1 }, sleep }) => {
    for (const [operation, error] of [
      ['allocate', 'ENOSPC'],
      ['sync', 'EIO'],
    ] as const) {
      await sleep(1000);
      await n1.disk?.setFault(operation, { error });
      await sleep(1000);
      await n1.disk?.setFault(operation, {});
    }
    await sleep(1000);
    return n1.printed();
  });
  expect(printed).toMatch(/^ok.*database or disk is full\nok.*disk I\/O error\nok/s);
});
