import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { kubernetesMaintenance } from './kubernetes/maintenance.ts';
import { localLeftovers, registerRun, takeLock } from './run-registry.ts';

/** A temporary directory that every user can write to, like /tmp. */
let shared: string;
beforeEach(() => {
  shared = realpathSync(mkdtempSync(join(tmpdir(), 'labrys-registry-')));
  chmodSync(shared, 0o1777);
  vi.stubEnv('TMPDIR', shared);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(shared, { recursive: true });
});

test('the data of a run that is recorded in a temporary directory belongs to no results directory', async () => {
  await using shrinking = await registerRun({ run: `shrinking-${process.pid}`, folders: [] });
  const run = `inner-${process.pid}`;
  const kept = '/project/results/a/nodes/n1/data';
  const data = join(shrinking.folder, 'results', run, 'nodes/n1/data');
  await using _inner = await registerRun({ run, folders: [data, kept] });
  const [found] = (await localLeftovers()).filter((leftover) => leftover.run === run);
  expect(found).toMatchObject({ what: expect.stringContaining(data) as string, recorded: [kept] });
});

/**
 * Creates a directory like the one that a killed run leaves behind. Its `claim.json` lists the directory `victim` as
 * belonging to the run, so a cleanup would remove `victim`.
 */
function claim(folder: string, victim: string): void {
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(folder, 'claim.json'), JSON.stringify({ run: 'killed', folders: [victim] }));
}

const runs = async (): Promise<readonly string[]> => (await localLeftovers()).map(({ run }) => run);

test('a killed run’s directories are removed', async () => {
  const victim = join(shared, 'data');
  mkdirSync(victim);
  claim(join(shared, 'labrys-local-killed'), victim);
  const [found] = await localLeftovers();
  expect(found).toMatchObject({ run: 'killed', inUse: false });
  await found!.remove();
  expect([existsSync(victim), await runs()]).toEqual([false, []]);
});

test('a run that was killed while it registered has left only that directory', async () => {
  const folder = join(shared, 'labrys-kubernetes-killed');
  mkdirSync(folder, { mode: 0o700 });
  utimesSync(folder, 0, 0);
  const [found] = await kubernetesMaintenance(undefined).leftovers();
  expect(found).toMatchObject({ what: `folder ${folder}`, run: 'unknown', inUse: false });
  await found!.remove();
  expect(existsSync(folder)).toBe(false);
});

test('another program’s directory with a similar name is not a leftover', async () => {
  const folder = join(shared, 'labrys-local-images');
  mkdirSync(folder, { mode: 0o700 });
  writeFileSync(join(folder, 'notes.txt'), 'mine');
  utimesSync(folder, 0, 0);
  expect(await runs()).toEqual([]);
});

test('registrations that another user may have written are ignored', async () => {
  const victim = join(shared, 'data');
  claim(join(shared, 'elsewhere'), victim);
  symlinkSync('elsewhere', join(shared, 'labrys-local-link'));
  claim(join(shared, 'labrys-local-writable'), victim);
  chmodSync(join(shared, 'labrys-local-writable'), 0o777);
  expect(await runs()).toEqual([]);
});

test.runIf(process.getuid?.() === 0)('root ignores what other users registered', async () => {
  const folder = join(shared, 'labrys-local-nobody');
  // As the user `nobody`, we set two traps for the cleanup. The first is a run directory whose `claim.json` lists a
  // directory that root owns. The second is a symbolic link to root's directory, in which `nobody` has also placed a
  // `claim.json`.
  const writable = join(shared, 'writable');
  mkdirSync(writable);
  chmodSync(writable, 0o777);
  const script = `umask 077; mkdir "$0"; printf '{"run":"killed","folders":["%s"]}' "$1" | tee "$0/claim.json" > "$1/claim.json"; ln -s "$1" "$0-link"`;
  execFileSync('setpriv', [
    '--reuid=65534',
    '--regid=65534',
    '--clear-groups',
    'sh',
    '-c',
    script,
    folder,
    writable,
  ]);
  utimesSync(folder, 0, 0);
  expect(existsSync(`${folder}-link/claim.json`)).toBe(true);
  expect(await runs()).toEqual([]);
});

test('a directory is not removed if a link now leads from its path to another one', async () => {
  const results = join(shared, 'results');
  mkdirSync(join(results, 'run'), { recursive: true });
  symlinkSync('results', join(shared, 'linked-results'));
  const registration = await registerRun({
    run: 'replaced',
    folders: [join(shared, 'linked-results/run/data')],
  });
  const victim = join(shared, 'precious');
  mkdirSync(join(victim, 'data'), { recursive: true });
  renameSync(join(results, 'run'), join(results, 'moved'));
  symlinkSync(victim, join(results, 'run'));
  const [found] = await localLeftovers();
  expect(found?.recorded).toEqual([join(results, 'run/data')]);
  await expect(found!.remove()).rejects.toThrow(
    `${join(results, 'run/data')} was not removed, because it now links`,
  );
  await expect(registration[Symbol.asyncDispose]()).rejects.toThrow('was not removed');
  expect(existsSync(join(victim, 'data'))).toBe(true);
  rmSync(join(results, 'run'));
  await found!.remove();
  expect(await runs()).toEqual([]);
});

test('a lock has one holder at a time, and leaves nothing behind', async () => {
  const events: string[] = [];
  const contend = async (): Promise<void> => {
    await using _lock = await takeLock('x', new AbortController().signal, () => {});
    events.push('(');
    await sleep(20);
    events.push(')');
  };
  await Promise.all(Array.from({ length: 4 }, contend));
  expect(events.join('')).toBe('()()()()');
  expect(await localLeftovers()).toEqual([]);
});

test('the wait for a lock can be interrupted, and does not hold up other locks', async () => {
  const stop = new AbortController();
  const interrupt = (): void => stop.abort(new Error('interrupted'));
  await using _held = await takeLock('x', stop.signal, interrupt);
  await using _other = await takeLock('y', stop.signal, interrupt);
  await expect(takeLock('x', stop.signal, interrupt)).rejects.toThrow('interrupted');
});
