/**
 * Tests the `vm` runtime with real etcd in a real virtual machine. The tests build on each other, because each virtual
 * machine takes a minute to run.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, describe, expect, test } from 'vitest';
import { readHistory } from '../../harness/judge/read-history.ts';
import { findTestEnvironment } from '../../harness/provision/docker/testing/test-environment.ts';
import { vmMaintenance } from '../../harness/provision/vm/maintenance.ts';
import { readPlan } from '../../harness/record/plan-file.ts';
import type { Result } from '../../harness/record/result.ts';
import { differenceOf } from '../../harness/run/vm/replay.ts';
import { commandPath } from '../../harness/support/command-path.ts';
import { bin, scratch, start, unless } from './labrys.ts';

const missing =
  (await vmMaintenance.diagnose()).find(({ works }) => !works)?.detail ??
  (commandPath('etcd') ? undefined : 'etcd is not installed');
const noEngine = (await findTestEnvironment()).engine ? undefined : 'no Docker engine answers';

const folder = scratch();
afterAll(() => folder[Symbol.dispose]());
const at = (name: string): string => join(folder.path, name);
for (const name of ['tmp', 'elsewhere']) mkdirSync(at(name));
const env = { XDG_CACHE_HOME: at('cache'), TMPDIR: at('tmp') };

const ETCD =
  'etcd --option reads=serializable --nemesis partition,kill,pause,clock --time 10s --rate 40 --clients 6'.split(
    ' ',
  );
/**
 * A seed whose plan includes all four faults of the test. Whether the run shows a violation depends on the guest's
 * image.
 */
const SEED = 12;
const startTest = (results: string, words: readonly string[], more = {}) =>
  start(['test', ...words, '--runtime', 'vm', '--results', at(results)], { ...env, ...more });
const runIn = (results: string): string =>
  globSync(at(`${results}/*/plan.json`))[0]?.replace('/plan.json', '') ?? 'none';
const read = (results: string, file: string): string => readFileSync(join(runIn(results), file), 'latin1');
const resultOf = (results: string): Result =>
  JSON.parse(readFileSync(join(runIn(results), 'result.json'), 'utf8')) as Result;

/** Runs `labrys` in a different working directory, with the given standard input. */
async function elsewhere(words: readonly string[], input = '', more = {}) {
  const child = spawn(process.execPath, [bin, ...words], {
    cwd: at('elsewhere'),
    env: { ...process.env, ...env, ...more },
  });
  child.stdin.end(input);
  const [stdout, stderr, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  return { code: code as number, output: stderr + stdout };
}

/**
 * Returns the QEMU processes that these tests have started. If `harness` is given, returns only the children of that
 * process.
 */
const guestsOf = (harness?: number): number[] =>
  globSync('/proc/[0-9]*').flatMap((process) => {
    try {
      const isOwn =
        readlinkSync(`${process}/cwd`).startsWith(folder.path) &&
        readlinkSync(`${process}/exe`).includes('qemu-system');
      const parent = Number(/PPid:\s*(\d+)/.exec(readFileSync(`${process}/status`, 'utf8'))?.[1]);
      return isOwn && parent === (harness ?? parent) ? Number(process.slice('/proc/'.length)) : [];
    } catch {
      return [];
    }
  });

describe.skipIf(missing)(unless(missing, 'the runtime vm'), { timeout: 900_000 }, () => {
  test('gives the same history for a seed in a short test of one node', async () => {
    const words = 'etcd --nodes 1 --nemesis none --time 2s --rate 20 --clients 2 --evidence basic --seed 1';
    const first = await startTest('short', words.split(' ')).finished;
    const second = await startTest('short-again', words.split(' ')).finished;
    expect(first.code, first.stdout).toBeLessThan(3);
    expect(second.code, second.stdout).toBe(first.code);
    expect(resultOf('short').metrics.ok).toBeGreaterThan(10);
    expect(read('short-again', 'history.jsonl')).toBe(read('short', 'history.jsonl'));
  });

  test(
    'gives the same history and logs for a seed, from another directory and with an image that is built again',
    { tags: 'exhaustive' },
    async () => {
      const words = [
        'test',
        ...ETCD,
        '--seed',
        String(SEED),
        '--runtime',
        'vm',
        '--results',
        at('second'),
        '--keep-data',
        'never',
      ];
      const [first, second] = await Promise.all([
        startTest('first', [...ETCD, '--seed', String(SEED)]).finished,
        elsewhere(words, '', { XDG_CACHE_HOME: at('other-cache') }),
      ]);
      expect(first.code, first.stdout).toBeLessThan(3);
      expect(second.code, second.output).toBe(first.code);
      expect(first.stderr).toMatch(/main {2}\d+ ok/);
      expect(resultOf('first').metrics.faultsConfirmed).toBeGreaterThan(1);
      expect(read('first', 'nodes/n1/stderr.log')).toContain('elected leader');
      const files = globSync('{history.jsonl,run.log,nodes/*/*}', { cwd: runIn('first') });
      expect(files.filter((file) => read('first', file) !== read('second', file))).toEqual([]);
      const { qemu, guestKernel, guestImage, system } = readPlan(runIn('first')).versions;
      for (const version of [qemu, guestKernel, guestImage, system]) expect(version).toMatch(/^[\da-f]/);
    },
  );

  test.concurrent(
    'opens a shell at the end of an operation, in which the node can be asked',
    { tags: 'exhaustive' },
    async () => {
      const { history } = readHistory(runIn('first'));
      const last = [...history].find(({ id, f, outcome }) => id >= 20 && f === 'read' && outcome === 'ok')!;
      const number = last.node?.slice(1);
      const input = `grep -c . history.jsonl\nresume ${last.node}\ncurl -s 10.77.0.${number}:2379/version\n`;
      const { code, output } = await elsewhere(['replay', runIn('first'), '--until', String(last.id)], input);
      expect(code, output).toBe(0);
      const [, events] = /after the same (\d+) events/.exec(output) ?? [];
      expect(output).toMatch(
        new RegExp(`"index":${Number(events) - 1},.*"process":${last.process},"type":"ok"`),
      );
      expect(output).toMatch(new RegExp(`\\b${events}\r\n`));
      expect(output).toContain('"etcdserver"');
    },
  );

  test.concurrent(
    'keeps the history of a guest that is killed, and another seed starts the nodes differently',
    { tags: 'exhaustive' },
    async () => {
      const run = startTest('killed', ['etcd', '--time', '10m', '--rate', '40', '--seed', '2']);
      await expect
        .poll(() => runIn('killed') !== 'none' && read('killed', 'history.jsonl').length, {
          timeout: 600_000,
        })
        .toBeGreaterThan(3000);
      for (const pid of guestsOf(run.process.pid)) process.kill(pid, 'SIGKILL');
      const { code, stdout } = await run.finished;
      expect([code, resultOf('killed').verdict], stdout).toEqual([3, 'could-not-run']);
      expect(stdout).toContain('QEMU ended with signal SIGKILL');
      expect(resultOf('killed').metrics.ok).toBeGreaterThan(3);
      // Compare the first lines that n1 logged in the two runs. These lines contain timestamps and precede the first
      // operation, so they show whether the node started differently.
      const startOf = (results: string) => read(results, 'nodes/n1/stderr.log').split('\n').slice(0, 20);
      expect(startOf('killed')).not.toEqual(startOf('first'));
    },
  );

  test(
    'names the first event in which a replay differs, and what has changed',
    { tags: 'exhaustive' },
    () => {
      cpSync(runIn('first'), at('changed/run'), { recursive: true });
      expect(differenceOf(runIn('first'), runIn('changed'))).toEqual([]);
      appendFileSync(at('changed/run/nodes/n2/stdout.log'), 'more\n');
      expect(differenceOf(runIn('first'), runIn('changed')).slice(0, 3)).toEqual([
        'The replay first differs in line 1 of nodes/n2/stdout.log:',
        '  run     (nothing)',
        '  replay  more',
      ]);
      writeFileSync(
        at('changed/run/history.jsonl'),
        read('first', 'history.jsonl').replace('{"index":7,"time":', '$&1'),
        'latin1',
      );
      writeFileSync(
        at('changed/run/plan.json'),
        read('first', 'plan.json').replace('"qemu": "', '$&1'),
        'latin1',
      );
      const lines = differenceOf(runIn('first'), runIn('changed'));
      expect(lines[0]).toBe('The replay first differs in event 7:');
      expect(lines[3]).toMatch(/^Changed since the run: QEMU was \d/);
    },
  );

  test.concurrent(
    'says that a guest has run out of memory, with its last output',
    { tags: 'exhaustive' },
    async () => {
      const etcd = join(import.meta.dirname, '../../docker/products/etcd/system.ts');
      const greedy = `import etcd from ${JSON.stringify(etcd)};
export default { ...etcd, recipe: () => ({ command: ['sh', '-c', 'sleep 1; fallocate -l 700M a; perl -e "push @all, 1 x 1e7 while 1"'] }) };`;
      mkdirSync(at('greedy'));
      writeFileSync(at('greedy/system.mjs'), greedy);
      const { code, stdout } = await startTest('full', [at('greedy/system.mjs'), '--nodes', '1'], {
        LABRYS_VM_MEMORY: '1.2GB',
      }).finished;
      expect(code, stdout).toBe(3);
      expect(resultOf('full').sentence).toMatch(/ran out of memory.*LABRYS_VM_MEMORY/);
      expect(stdout).toContain('Kernel panic');
    },
  );

  test
    .skipIf(noEngine)
    .concurrent(
      unless(noEngine, 'runs the programs of a container image'),
      { tags: 'exhaustive' },
      async () => {
        const words = [
          'redis',
          '--use-image',
          '--nemesis',
          'kill',
          '--time',
          '6s',
          '--rate',
          '20',
          '--evidence',
          'basic',
          '--seed',
          '1',
        ];
        const { stdout } = await startTest('image', words).finished;
        expect(resultOf('image').metrics.ok, stdout).toBeGreaterThan(20);
        expect(resultOf('image').metrics.faultsConfirmed).toBeGreaterThan(0);
        expect(read('image', 'run.log')).toContain('"enter","n1"');
      },
    );

  for (const [when, cache, tags] of [
    ['during a test', 'cache', []],
    ['during the first boot', 'empty-cache', ['exhaustive']],
  ] as const)
    test(
      `ends with a harness that is killed ${when}, and \`labrys clean\` removes its files`,
      { tags: [...tags] },
      async () => {
        const more = { XDG_CACHE_HOME: at(cache) };
        const run = startTest('abandoned', ['etcd', '--time', '10m'], more);
        await expect.poll(() => guestsOf(run.process.pid), { timeout: 600_000 }).toHaveLength(1);
        run.process.kill('SIGKILL');
        await expect.poll(() => guestsOf()).toEqual([]);
        spawnSync(
          process.execPath,
          [bin, 'clean', readPlan(globSync(at('abandoned/*-etcd-*')).toSorted().at(-1)!).run],
          { env: { ...process.env, ...env, ...more } },
        );
        expect(globSync(at(`${cache}/labrys/vm/*.boot`))).toEqual([]);
        expect(readdirSync(at('tmp')).filter((name) => name.startsWith('labrys'))).toEqual([]);
      },
    );
});
