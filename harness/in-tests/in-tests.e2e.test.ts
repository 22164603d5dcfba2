import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { noNamespaces, unless } from '../../test/integration/labrys.ts';
import { runTest, startCluster } from './vitest.ts';

const results = mkdtempSync(join(tmpdir(), 'labrys-in-tests-'));
afterAll(() => rmSync(results, { recursive: true, force: true }));
const store = new URL('../cli/templates/store/system.ts', import.meta.url);

test.skipIf(noNamespaces !== undefined)(
  unless(noNamespaces, 'a test reaches the nodes of a cluster, then runs a workload that finds the bug'),
  async () => {
    await using cluster = await startCluster(store, { bug: 'stale-reads', time: '3s', results });
    const [primary, backup] = cluster.nodes as [(typeof cluster.nodes)[0], (typeof cluster.nodes)[0]];
    const url = `http://${primary.address('http')}/mine`;
    expect((await fetch(url, { method: 'PUT', body: '{"value":7}' })).status).toBe(200);
    expect(await (await fetch(url)).json()).toEqual({ value: 7 });
    await backup.kill();
    expect(await backup.state()).toBe('dead');
    await expect(fetch(`http://${backup.address('http')}/mine`)).rejects.toThrow('fetch failed');
    await backup.start();

    const run = await cluster.run();
    expect(run).not.toBeLinearizable();
    expect(() => expect(run).toBeLinearizable()).toThrow(/ had completed .*\n +report +.*index\.html/s);
    expect(() => expect(run).toPass()).toThrow(/reproduce/);
    expect(() => cluster.run()).toThrow(/one test/);
  },
);

describe.skipIf(noNamespaces !== undefined)(unless(noNamespaces, 'without `await using`'), () => {
  let address = '';
  const answer = (): Promise<string> =>
    fetch(`http://${address}/ready`).then(
      () => 'a node answers',
      ({ cause }: { cause?: { code?: string } }) => String(cause?.code),
    );

  test('a test starts a cluster', async () => {
    const { nodes } = await startCluster(store, { results });
    address = nodes[0]?.address('http') ?? '';
    expect(await answer()).toBe('a node answers');
  });

  test('it ends with that test, and its ports are closed', async () => {
    await expect.poll(answer).toBe('ECONNREFUSED');
  });
});

test('in the simulation, nodes can be controlled before the run, but have no address', async () => {
  await using cluster = await startCluster('raft', { runtime: 'sim', time: '10s', seed: 1, results });
  const [first] = cluster.nodes as [(typeof cluster.nodes)[0]];
  expect(() => first.address('http')).toThrow(/n1 is simulated, so it has no address/);
  await first.kill();
  expect(await first.state()).toBe('dead');
  await first.start();
  expect(await cluster.run()).toBeLinearizable();
});

test('a node that a test leaves killed before the run has not crashed', async () => {
  await using cluster = await startCluster('raft', {
    runtime: 'sim',
    time: '3s',
    nemesis: 'none',
    seed: 1,
    results,
  });
  await cluster.nodes[0]?.kill();
  expect((await cluster.run()).verdict).not.toBe('violation');
});

test('a system’s file may print anything, even a result', async () => {
  const file = join(results, 'talkative.mjs');
  const example = new URL('../kit/example/system.ts', import.meta.url).href;
  writeFileSync(
    file,
    `console.log('{"verdict":"violation"}');
     process.stdout.write('a line without an end');
     export { default } from '${example}';`,
  );
  expect(await runTest(file, { runtime: 'sim', time: '2s', seed: 1, results })).toPass();
});

test('a file that ends its process gives an error with its last words', async () => {
  const file = join(results, 'exits.mjs');
  writeFileSync(file, "console.error('Error: no license'); process.exit(7);");
  await expect(runTest(file, { runtime: 'sim', results })).rejects.toThrow(/exit code 7.*no license/);
});

test('without enough evidence, a run is undecided, which is never a pass', async () => {
  const run = await runTest('raft', { runtime: 'sim', time: '1s', rate: 1, seed: 1, results });
  expect(run.verdict).toBe('undecided');
  expect(() => expect(run).toBeLinearizable()).toThrow(/Labrys could not determine/);
  expect(() => expect(run).not.toBeLinearizable()).toThrow(/Labrys could not determine/);
  await expect(runTest('rafft')).rejects.toThrow(/there is no system called "rafft"/);
});
