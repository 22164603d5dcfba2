/**
 * Measures the CPU time of a swarm's tests on a replicated HTTP server, and compares it with a lower bound:
 * `npm run bench -- replicated-server [TESTS] [CHECKOUT...]`. Each CHECKOUT is a directory that holds another version
 * of Labrys. All versions run the same tests in reused threads, and the tests must pass.
 *
 * Two baselines provide the lower bound. They replay the operations of the tests, one at a time, on plain Node, without
 * simulation or checking. Every test starts its nodes with empty data directories. A node is stopped when the history
 * shows that it refused a connection, and is restarted for its next successful operation. Partitions and operations
 * that failed in other ways are left out. The first baseline gives each node its own thread, as the simulation does.
 * The second runs all nodes in one thread, where they share Node's compiled code but also their globals.
 *
 * Each version and baseline runs in its own process. They take turns after every test, so that a busy machine slows
 * them all equally.
 */
import { strict as assert } from 'node:assert';
import { createHash } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Operation } from 'knossos-js';
import type * as preparing from '../harness/plan/prepare.ts';
import type * as running from '../harness/run/run-test.ts';
import { inOwnThread, inThisThread, type Control } from './plain-nodes.ts';
import { freePort, serveTurns, Subjects, type Measured } from './take-turns.ts';

const root = join(import.meta.dirname, '..');
const server = join(import.meta.dirname, 'quorum-store');
const [IN_THREADS, IN_ONE_THREAD] = ['plain Node, a thread for each node', 'plain Node, one thread'];
const NODES = ['n1', 'n2', 'n3'];
const SECONDS = 15;
/** The fault schedule is hard-coded, because each version of Labrys would otherwise plan different faults. */
const FAULTS = Array.from({ length: 7 }, (_, number) => ({
  number,
  fault: ['kill', 'partition', 'power-failure'][number % 3] as string,
  variant: 'one',
  atMs: 500 + 2000 * number,
  durationMs: 500,
}));

type Request = Pick<Operation, 'node' | 'f' | 'key' | 'input' | 'outcome'>;

interface Test {
  readonly seed: number;
  /**
   * The operations that succeeded or were refused when the current version of Labrys ran this test. They are replayed
   * on plain Node to get a lower bound on the CPU time.
   */
  readonly requests: readonly Request[];
}

interface Outcome {
  /** The operations that succeeded in the test, or whose connections were refused. */
  readonly requests: readonly Request[];
  readonly hash?: string;
}

async function simulate(checkout: string, { seed }: Test): Promise<Outcome> {
  const load = (file: string): Promise<unknown> => import(pathToFileURL(join(checkout, file)).href);
  const { prepare, openEnvironment } = (await load('harness/plan/prepare.ts')) as typeof preparing;
  const { runTest } = (await load('harness/run/run-test.ts')) as typeof running;
  const prepared = await prepare(join(server, 'system.ts'), {
    runtime: 'sim',
    nemesis: 'kill,partition,power-failure',
    clients: 9,
    time: SECONDS * 1000,
    outages: false,
    seed,
  });
  // In earlier versions of Labrys, `prepare` also opened the test's environment, so use that environment if it exists.
  const environment = (prepared as Partial<preparing.OpenTest>).environment ?? openEnvironment(prepared);
  environment.reuseThreads?.();
  const test = { ...prepared, plan: { ...prepared.plan, faults: FAULTS } };
  const { result, history, source } = await runTest(test, { environment, needsMap: false });
  assert.equal(result.verdict, 'pass', result.sentence);
  const requests = [...history].filter(
    ({ outcome, error }) => outcome === 'ok' || error?.includes('ECONNREFUSED'),
  );
  return { requests, hash: createHash('sha256').update(source).digest('hex') };
}

let controls: readonly Control[] | undefined;

/** Starts the nodes on this machine, and returns their URLs and the functions that start and stop them. */
async function startNodes(hasThreads: boolean) {
  controls ??= NODES.map(() => (hasThreads ? inOwnThread() : inThisThread));
  const addresses: string[] = [];
  for (const _ of NODES) addresses.push(`127.0.0.1:${await freePort()}`);
  const nodes = controls.map((control, i) => {
    const [HOST = '', PORT = ''] = addresses[i]?.split(':') ?? [];
    const variables = {
      DATA: mkdtempSync(resolve('data-')),
      HOST,
      PORT,
      PEERS: addresses.toSpliced(i, 1).join(),
    };
    return {
      url: `http://${addresses[i]}`,
      start: () => control('start', variables),
      stop: () => control('stop', variables),
    };
  });
  for (const node of nodes) await node.start();
  return nodes;
}

const METHODS: Readonly<Record<string, string>> = { read: 'GET', write: 'PUT', delete: 'DELETE' };

async function replay(hasThreads: boolean, { requests }: Test): Promise<Outcome> {
  const nodes = await startNodes(hasThreads);
  const values = new Map<unknown, unknown>();
  let stopped: (typeof nodes)[number] | undefined;
  for (const { node: name = '', f, key, input = null, outcome } of requests) {
    const node = nodes[NODES.indexOf(name)] as (typeof nodes)[number];
    const toStop = outcome !== 'ok' ? node : stopped === node ? undefined : stopped;
    if (toStop !== stopped) {
      await stopped?.start();
      await (stopped = toStop)?.stop();
    }
    const replying = fetch(`${node.url}/keys/${key}`, {
      method: METHODS[f] as string,
      body: f === 'write' ? JSON.stringify(input) : null,
      signal: new AbortController().signal,
    });
    if (outcome !== 'ok') {
      await assert.rejects(replying);
      continue;
    }
    const reply = await replying;
    const text = await reply.text();
    // On a busy machine, a write may time out between the nodes. The value of its key is unknown from then on.
    if (f !== 'read') values.set(key, reply.ok && values.get(key) !== UNKNOWN ? input : UNKNOWN);
    else if (reply.ok && values.get(key) !== UNKNOWN) assert.equal(JSON.parse(text), values.get(key) ?? null);
  }
  for (const node of nodes) await node.stop();
  return { requests };
}

const UNKNOWN = Symbol('unknown');

async function compare(tests: number, names: readonly string[]): Promise<void> {
  using subjects = new Subjects<Test, Outcome>(import.meta.filename, names);
  const [own = []] = subjects.runs;
  for (let i = 0; i < tests; i++)
    await subjects.takeTurns(() => ({ seed: i + 1, requests: own[i]?.outcome.requests ?? [] }));
  const byOutcome = Object.groupBy(
    own.flatMap(({ outcome }) => outcome.requests),
    ({ outcome }) => (outcome === 'ok' ? 'successful' : 'refused'),
  );
  const counts = Object.entries(byOutcome).map(([kind, all]) => `${(all.length / tests).toFixed(0)} ${kind}`);
  console.log(`A test has ${counts.join(' and ')} operations, and ${FAULTS.length} faults.`);
  const total = (runs: readonly Measured<Outcome>[]): number =>
    runs.reduce((sum, { user, system }) => sum + user + system, 0);
  for (const [i, runs] of subjects.runs.entries()) {
    const kernel = runs.reduce((sum, { system }) => sum + system, 0);
    const areSame = runs.every(({ outcome }, test) => outcome.hash === own[test]?.outcome.hash);
    console.log(
      `${names[i]}: ${total(runs).toFixed(1)} s, ${(total(runs) / total(own)).toFixed(2)} × this version, of which ${kernel.toFixed(1)} s in the kernel; ` +
        `the first test ${total(runs.slice(0, 1)).toFixed(1)} s, each later one ${(total(runs.slice(1)) / (tests - 1)).toFixed(1)} s` +
        (i > 0 && areSame ? '; the same histories' : ''),
    );
  }
}

const [tests = '12', ...checkouts] = process.argv.slice(2);
const isSubject = serveTurns((name, test: Test) =>
  name === IN_THREADS || name === IN_ONE_THREAD ? replay(name === IN_THREADS, test) : simulate(name, test),
);
if (!isSubject)
  await compare(Number(tests), [
    root,
    ...checkouts.map((folder) => resolve(folder)),
    IN_THREADS,
    IN_ONE_THREAD,
  ]);
