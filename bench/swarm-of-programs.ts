/**
 * What a swarm of a plain HTTP server with a log file costs: `npm run bench -- swarm-of-programs [TESTS] [CHECKOUT...]`.
 * Each CHECKOUT is the folder of another version of Labrys, which gets the same operations and faults. The floor is the same number of
 * requests without Labrys and without faults: Node's `fetch`, `http` and `fs`, without the time in the kernel.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as preparing from '../harness/plan/prepare.ts';
import type * as searching from '../harness/run/search.ts';

const root = join(import.meta.dirname, '..');
const fixture = (name: string): string => join(root, 'harness/simulation/programs/testing', name);
const SECONDS = 15;
const RATE = 30;
/** About as many crashes as in a test of `chaos`. Each version would plan other faults. */
const faults = Array.from({ length: 2 * SECONDS - 1 }, (_, number) => ({
  number,
  fault: number % 2 === 0 ? 'kill' : 'power-failure',
  variant: 'one',
  atMs: 500 * (number + 1),
  durationMs: 20,
}));

/** Run the tests as a swarm does, with its repetition of the first one in new threads. Returns the number of operations. */
async function simulate(tests: number, checkout: string, calls: string): Promise<number> {
  const load = (file: string): Promise<unknown> => import(pathToFileURL(join(checkout, file)).href);
  const { prepare } = (await load('harness/plan/prepare.ts')) as typeof preparing;
  const { tryTest } = (await load('harness/run/search.ts')) as typeof searching;
  const options = {
    runtime: 'sim',
    nemesis: 'kill,power-failure',
    quorum: 'always',
    clients: 3,
    rate: RATE,
  } as const;
  let operations = 0;
  for (let seed = 1; seed <= tests; seed++) {
    const given = { ...options, options: { calls }, time: SECONDS * 1000, seed };
    const prepared = await prepare(fixture('store-system.ts'), given);
    const { history, result } = await tryTest({ ...prepared, plan: { ...prepared.plan, faults } });
    if (result.verdict !== 'pass') throw new Error(result.sentence);
    operations += history.length;
    if (seed === 1) console.log(seconds());
  }
  return operations;
}

async function floor(tests: number, calls: string): Promise<number> {
  Object.assign(process.env, { CALLS: calls, HOST: '127.0.0.1', PORT: '0' });
  const { server } = (await import(pathToFileURL(fixture('store-server.mjs')).href)) as { server: Server };
  if (!server.listening) await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  for (let test = 1; test <= tests; test++) {
    for (let i = 0; i < SECONDS * RATE; i++)
      await (
        await fetch(`${url}/s${i % 3}/${i}`, { method: 'PUT', signal: new AbortController().signal })
      ).text();
    if (test === 1) console.log(process.cpuUsage().user / 1e6);
  }
  return tests * SECONDS * RATE;
}

function seconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

const [tests = '40', ...checkouts] = process.argv.slice(2);
const [subject, calls] = process.env['SUBJECT']?.split('\n') ?? [];
if (subject && calls) {
  const operations = await (subject === 'floor'
    ? floor(Number(tests), calls)
    : simulate(Number(tests), subject, calls));
  console.log(`${subject === 'floor' ? process.cpuUsage().user / 1e6 : seconds()}\n${operations}`);
  process.exit();
}
for (const kind of ['sync', 'async'])
  for (const one of [root, ...checkouts.map((folder) => resolve(folder)), 'floor']) {
    const cwd = mkdtempSync(join(tmpdir(), 'labrys-bench-'));
    const env = {
      ...process.env,
      SUBJECT: `${one}\n${kind}`,
      NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/labrys'),
    };
    try {
      const argv = ['--conditions=@labrys/source', import.meta.filename, tests];
      const printed = execFileSync(process.execPath, argv, { cwd, env, encoding: 'utf8' });
      const [first, all, operations] = printed.split('\n').map(Number) as [number, number, number];
      const later = (all - first) / (Number(tests) - 1);
      console.log(
        `${kind} calls, ${one}: the first test ${first.toFixed(1)} s, each later one ${later.toFixed(2)} s, with ${Math.round(operations / Number(tests))} operations`,
      );
    } finally {
      rmSync(cwd, { recursive: true });
    }
  }
