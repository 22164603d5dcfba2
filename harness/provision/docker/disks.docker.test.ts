import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Cluster, Node, NodeDisk } from '../../runtime.ts';
import { dockerRuntime } from './docker.ts';
import { dockerMaintenance } from './maintenance.ts';
import { findTestEnvironment } from './testing/test-environment.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

const { engine, unless: noEngine } = await findTestEnvironment();
const reason = engine && (await dockerRuntime().whyUnavailable?.('disk'));
const unless =
  noEngine || (reason === undefined ? '' : ` (skipped: failing disks do not work on this engine: ${reason})`);

describe.skipIf(unless !== '')(`failing disks of containers${unless}`, () => {
  const folder = testFolder('disks');
  const run = `disks-${process.pid}`;
  let cluster: Cluster;
  const n1 = (): Node & { readonly disk: NodeDisk } => cluster.nodes[0] as Node & { disk: NodeDisk };
  const shell = async (script: string): Promise<string> =>
    (await n1().exec?.(['sh', '-c', script]))?.stdout.trim() ?? '';

  beforeAll(async () => {
    cluster = await dockerRuntime().provision(
      {
        run,
        folder,
        nodes: ['n1', 'n2'],
        failingDisks: true,
        ports: {},
        recipe: () => ({
          image: 'debian:bookworm-slim',
          command: ['setpriv', '--reuid=1000', '--regid=1000', '--clear-groups', 'sleep', '100000'],
          files: { 'conf/settings': 'all of them' },
        }),
        log: () => {},
      },
      new AbortController().signal,
    );
  });
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
  });

  test('a node sees its files and nothing else, and can use it like any directory', async () => {
    expect(await shell('ls -A; cat conf/settings')).toBe('conf\nall of them');
    const asUser = 'setpriv --reuid=1000 --regid=1000 --clear-groups sh -c';
    await shell(`${asUser} 'echo mine > file; mkdir folder; ln -s file link; mkfifo pipe; chmod 600 file'`);
    expect(await shell(`stat -c '%n %u %F' file folder link pipe`)).toBe(
      'file 1000 regular file\nfolder 1000 directory\nlink 1000 symbolic link\npipe 1000 fifo',
    );
    await shell('rm -r file folder link pipe');
  });

  test('written data survives kill -9, and only synced data survives a power failure', async () => {
    await shell('echo synced > a; sync a; echo not > b');
    await n1().kill();
    await n1().start();
    expect(await shell('cat a b')).toBe('synced\nnot');
    await n1().kill();
    const { lost } = await n1().disk.crash({ pages: 0, names: 1 });
    expect(lost).toBeGreaterThan(0);
    await n1().start();
    expect(await shell('cat a b')).toBe('synced');
    // The recipe's files are durable even though the node never synced them.
    expect(await shell('cat conf/settings')).toBe('all of them');
  });

  test('an injected fault affects only its own disk, and is visible in the container', async () => {
    await n1().disk.setFault('write', { error: 'ENOSPC' });
    expect(await shell('echo more > c || true; ls c || true')).toBe('');
    expect(await cluster.nodes[1]?.disk?.probe('write')).not.toHaveProperty('error');
    await n1().disk.setFault('write', {});
    expect(await shell('echo more > c; cat c; rm c')).toBe('more');
  });

  test('keepData copies its data', async () => {
    await shell('echo kept > kept; sync kept');
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    expect(await cluster.keepData?.()).toEqual([]);
    expect(readFileSync(join(folder, 'nodes/n1/data/kept'), 'utf8')).toBe('kept\n');
    await Promise.all(cluster.nodes.map((node) => node.start()));
  });

  test('nothing remains after the run, except what was kept', async () => {
    await cluster[Symbol.asyncDispose]();
    expect((await dockerMaintenance.leftovers()).filter((one) => one.run === run)).toEqual([]);
    expect(existsSync(join(folder, 'nodes/n1/data/kept'))).toBe(true);
  });
});
