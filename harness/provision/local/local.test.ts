import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { ClusterSpec, Cluster, Leftover, Node } from '../../runtime.ts';
import { runtimeConformance } from '../testing/conformance.ts';
import { groupName } from '../../agent/limits/local-groups.ts';
import { registerRun } from '../run-registry.ts';
import { localRuntime } from './local.ts';
import { localMaintenance } from './maintenance.ts';
import { unlessInside } from './testing/test-environment.ts';
import { ownTemporaryFolder } from '../../support/testing/test-folder.ts';

// Labrys registers its runs in the temporary directory. We use a private temporary directory, so that `inventory` does
// not list the runs of concurrent tests.
const scratch = ownTemporaryFolder();

describe.skipIf(!unlessInside.here)(`local${unlessInside.reason}`, () => {
  runtimeConformance('local', localRuntime, { inventory });

  test('a daemonized process still belongs to its node', async () => {
    const before = await inventory();
    await using cluster = await provision(['sh', '-c', 'setsid sleep 1000 & exec sleep 1000']);
    const [n1] = cluster.nodes as [Node];
    // We poll, because the node counts as started before its shell has launched both commands.
    await expect
      .poll(async () => (await inventory()).filter((line) => line.includes('sleep')).length, {
        timeout: 10_000,
      })
      .toBe(2);
    await n1.kill();
    // A dead process stays listed until the container's init process has reaped it.
    await expect
      .poll(async () => (await inventory()).filter((line) => line.includes('sleep')))
      .toEqual(before.filter((line) => line.includes('sleep')));
  });

  test('a power failure does not undo a wipe', async ({ skip }) => {
    const reason = await localRuntime().whyUnavailable?.('disk');
    if (reason !== undefined) skip(reason);
    const command = ['sleep', '1000'];
    const withDisk = {
      ...spec(command, 'wiped'),
      failingDisks: true,
      recipe: () => ({ command, files: { 'a/b': 'x' } }),
    };
    await using cluster = await localRuntime().provision(withDisk, new AbortController().signal);
    const [n1] = cluster.nodes as [Node];
    await n1.write?.({ 'a/b': 'changed', 'old/file': 'y' });
    await n1.kill();
    await n1.wipe?.();
    await n1.disk?.crash({ pages: 0, names: 0 });
    expect(await n1.disk?.files()).toEqual([{ path: 'a/b', size: 1 }]);
  });

  test('the exit status of a dead node is known', async () => {
    await using cluster = await provision(['sh', '-c', 'sleep 0.5; exit 7']);
    const [n1] = cluster.nodes as [Node];
    expect(await n1.exitStatus?.()).toBeUndefined();
    await expect.poll(() => n1.exitStatus?.(), { timeout: 10_000 }).toEqual({ code: 7, signal: undefined });
    await n1.start();
    await n1.kill();
    expect(await n1.exitStatus?.()).toEqual({ code: undefined, signal: 'SIGKILL' });
  });

  test('a node that has just ended can be started, although its end was not yet reported', async () => {
    await using cluster = await provision([
      'sh',
      '-c',
      '[ -e started ] && exec sleep 1000; touch started; sleep 1; kill -9 $$',
    ]);
    const [n1] = cluster.nodes as [Node];
    // Block the event loop while the node's process exits, so that its exit has not been reported when we start it
    // again.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
    await n1.start();
    await sleep(500);
    expect(await n1.state()).toBe('running');
  });

  test('a killed harness leaves its nodes’ data, which is found and removed once the harness is dead', async () => {
    const harness = spawn(process.execPath, ['-e', harnessScript('killed')], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(harness.stdout, 'data');
    const inUse = await leftoversOf('killed');
    expect(inUse).toHaveLength(1);
    expect(inUse[0]).toMatchObject({ inUse: true });
    harness.kill('SIGKILL');
    await once(harness, 'exit');
    const [leftover] = (await leftoversOf('killed')) as [Leftover];
    expect(leftover).toMatchObject({ inUse: false });
    expect(existsSync(join(scratch, 'killed/nodes/n1/sandbox/data'))).toBe(true);
    await leftover.remove();
    expect(existsSync(join(scratch, 'killed/nodes/n1/sandbox/data'))).toBe(false);
    expect(await leftoversOf('killed')).toEqual([]);
  });

  test('an empty control group is left over only if no run of its name is in progress, with any runtime', async (context) => {
    const hierarchy = ['/sys/fs/cgroup/cpu', '/sys/fs/cgroup'].find((folder) => existsSync(folder)) ?? '';
    const run = `elsewhere-${process.pid}`;
    const group = join(hierarchy, groupName(run, 'n1', 1));
    try {
      mkdirSync(group);
    } catch (error) {
      return context.skip(`no control groups here: ${(error as Error).message}`);
    }
    try {
      await using registration = await registerRun({ run, folders: [] }, 'kubernetes');
      expect(await leftoversOf(run)).toEqual([]);
      await registration[Symbol.asyncDispose]();
      const [leftover] = (await leftoversOf(run)) as [Leftover];
      expect(leftover).toMatchObject({ what: expect.stringContaining(group) as string, inUse: false });
    } finally {
      rmdirSync(group);
    }
  });

  test('the exit status of a node is right even if its sandbox notices the end late', async () => {
    await using cluster = await provision(['sh', '-c', 'echo $PPID; exec sleep 1000']);
    const node = cluster.nodes[0]!;
    await expect.poll(() => node.lastLines()).toHaveLength(1);
    const hold = Number(node.lastLines()[0]);
    process.kill(hold, 'SIGSTOP');
    await node.kill();
    setTimeout(() => process.kill(hold, 'SIGCONT'), 200);
    expect(await node.exitStatus?.()).toEqual({ code: undefined, signal: 'SIGKILL' });
  });

  test('diagnose tests the features of this machine', async () => {
    expect(await localMaintenance.diagnose()).toEqual([
      expect.objectContaining({ what: 'namespaces for nodes', works: true }),
      expect.objectContaining({ what: 'cutting links', works: true }),
      expect.objectContaining({ what: 'shaping links', works: true }),
      expect.objectContaining({ what: 'skewing clocks', works: true }),
      expect.objectContaining({ what: 'process limits', works: true }),
      expect.objectContaining({
        what: 'control groups',
        works: (await localRuntime().whyUnavailable?.('group')) === undefined,
      }),
      expect.objectContaining({
        what: 'disk faults',
        works: (await localRuntime().whyUnavailable?.('disk')) === undefined,
      }),
    ]);
  });
});

function provision(command: readonly string[], run = 'special'): Promise<Cluster> {
  return localRuntime().provision(spec(command, run), new AbortController().signal);
}

function spec(command: readonly string[], run: string): ClusterSpec {
  const recipe: ClusterSpec['recipe'] = () => ({ command });
  return { run, folder: join(scratch, run), nodes: ['n1'], ports: {}, recipe, log: () => undefined };
}

/** Returns the source of a program that starts a node and then waits. */
function harnessScript(run: string): string {
  const local = JSON.stringify(new URL('local.ts', import.meta.url).href);
  const plan = JSON.stringify({ run, folder: join(scratch, run), nodes: ['n1'], ports: {} });
  return `import(${local}).then(async ({ localRuntime }) => {
    const plan = { ...${plan}, recipe: () => ({ command: ['sleep', '1000'] }), log() {} };
    await localRuntime().provision(plan, new AbortController().signal);
    console.log('up');
  });`;
}

async function leftoversOf(run: string): Promise<readonly Leftover[]> {
  return (await localMaintenance.leftovers()).filter((leftover) => leftover.run === run);
}

async function inventory(): Promise<readonly string[]> {
  const processes = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const devices = readFileSync('/proc/net/dev', 'utf8').matchAll(/^\s*(\S+):/gm);
  const leftovers = await localMaintenance.leftovers();
  return [
    ...processes.map((pid) => `process ${pid} ${commandOf(pid)}`),
    ...[...devices].map(([, name]) => `device ${name}`),
    ...leftovers.map(({ what }) => what),
  ];
}

function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
  } catch {
    return 'gone';
  }
}
