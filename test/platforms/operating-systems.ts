/**
 * `node test/platforms/operating-systems.ts PATH/TO/labrys/harness/cli/bin.js` tests the features that must work on every operating
 * system, with nothing but Node on the PATH. The script has no dependencies, so it can also test an installed package.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, describe, test } from 'node:test';

const bin = resolve(process.argv[2] ?? join(import.meta.dirname, '../../harness/cli/bin.js'));
const scratch = mkdtempSync(join(tmpdir(), 'labrys-'));
after(() => rmSync(scratch, { recursive: true, maxRetries: 5 }));
const project = join(scratch, 'a project');
for (const [from, to] of Object.entries({
  'checkers/examples/stale-read.jsonl': 'stale-read.jsonl',
  'harness/cli/templates/maelstrom/broadcast.mjs': 'broadcast.mjs',
  'harness/simulation/programs/testing/log-system.ts': 'log-system.mts',
  'harness/simulation/programs/testing/log-server.mjs': 'log-server.mjs',
}))
  cpSync(join(import.meta.dirname, '../..', from), join(project, to));

/**
 * Returns a directory that contains only Node. On Windows, Node's own installation directory already meets this
 * requirement.
 */
function folderOfNode(): string {
  if (process.platform === 'win32') return dirname(process.execPath);
  mkdirSync(join(scratch, 'bin'));
  symlinkSync(process.execPath, join(scratch, 'bin/node'));
  return join(scratch, 'bin');
}

const others = Object.entries(process.env).filter(([name]) => name.toUpperCase() !== 'PATH');
const env = {
  ...Object.fromEntries(others),
  PATH: folderOfNode(),
  DOCKER_HOST: 'tcp://127.0.0.1:1',
  NO_COLOR: '1',
};
let commands = 0;

/** Runs a `labrys` command and checks its exit code and output. */
async function labrys(
  line: string,
  code: number,
  printed: RegExp,
  results = `results-${++commands}`,
): Promise<void> {
  const [command = '', ...args] = line.split(' -- ');
  const words = [bin, ...command.split(' '), '--results', results, ...args.flatMap((arg) => ['--', arg])];
  const child = spawn(process.execPath, words, { cwd: project, env });
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  const output = `${stderr}${stdout}`;
  assert.equal(child.exitCode, code, output);
  assert.match(output.replaceAll(/\s+/g, ' '), printed);
}

const MAELSTROM =
  'maelstrom test -w broadcast --bin broadcast.mjs --node-count 2 --time-limit 4 --rate 20 --seed 1';
const LOG = 'test log-system.mts --runtime sim --time 6s --rate 20 --seed 1';

void describe('programs with Maelstrom’s protocol', { concurrency: true }, () => {
  void test('a correct one passes', () =>
    labrys(`${MAELSTROM} --nemesis partition`, 0, /1 of 1 fault confirmed.* messages between nodes/));
  void test('a partition shows a bug', () =>
    labrys(`${MAELSTROM} --nemesis partition -- --no-retry`, 1, /did not reach every node/));
  void test('a killed one starts again, without what it had in memory', () =>
    labrys(`${MAELSTROM} --nemesis kill:all`, 1, /did not reach every node.*1 of 1 fault confirmed/));
});

void test('a history is checked', () => labrys('check stale-read.jsonl', 1, /stale read on x/));

void test('a protocol on the kit is simulated, and its run is checked again', async () => {
  const line = 'test raft --runtime sim --nemesis partition,kill --time 5s --rate 50 --seed 1';
  await labrys(line, 0, /is linearizable/, 'raft');
  const run = readdirSync(join(project, 'raft')).find((name) => /^\d/.test(name));
  await labrys(`check raft/${run}`, 0, /is linearizable/, 'raft');
});

void test('a Node program is simulated with its files', async () => {
  await labrys(`${LOG} --nemesis power-failure`, 0, /passed/);
  await labrys(`${LOG} --nemesis power-failure --bug no-sync`, 1, /acknowledged writes were lost/);
});

void describe('without --runtime', { skip: process.platform === 'linux' }, () => {
  void test('what can be simulated is', async () => {
    await labrys('test raft --time 1s --seed 1', 0, /3 nodes on sim/);
    await labrys('test log-system.mts --time 1s --seed 1', 0, /1 node on sim/);
  });
  void test('other systems need an engine, and no hint leads back to `local`', async () => {
    await labrys('test etcd', 3, /no Docker engine is responding(?!.*--runtime local).*Docker Desktop/);
    await labrys('test etcd --runtime local', 3, /only on Linux.*Omit --runtime/);
  });
});
