/**
 * How many histories of an unmodified Node program the simulation runs and checks in an hour of processor time:
 * `npm run bench -- simulated-programs [HISTORIES] [TIME] [FAULTS] [CHECKOUT]`. They run as those of a swarm or of `labrys shrink` do, one after
 * another in this process, whose time includes that of all its threads. CHECKOUT is the folder of another version of Labrys to measure.
 */
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as compileCache from '../harness/compile-cache.ts';
import type * as preparing from '../harness/cli/prepare.ts';
import type * as simulating from '../harness/cli/simulate.ts';

const CONDITION = '--conditions=@labrys/source';

// The checkers are imported by the name of their package, which must lead to their source.
if (!process.execArgv.includes(CONDITION))
  process.execve?.(process.execPath, [process.execPath, CONDITION, ...process.argv.slice(1)], process.env);

const [
  histories = '5',
  time = '15s',
  nemesis = 'partition,kill',
  checkout = join(import.meta.dirname, '..'),
] = process.argv.slice(2);
const load = (file: string): Promise<unknown> => import(pathToFileURL(resolve(checkout, file)).href);
Object.assign(
  process.env,
  ((await load('harness/compile-cache.ts')) as typeof compileCache).cacheCompiledCode(),
);
const { prepare } = (await load('harness/cli/prepare.ts')) as typeof preparing;
const { simulateTest } = (await load('harness/cli/simulate.ts')) as typeof simulating;

const system = resolve(checkout, 'examples/toykv/system.ts');
const options = { runtime: 'sim', nodes: '3', clients: '20', rate: '100' } as const;
// It fills the compile cache.
await simulateTest(await prepare(system, { ...options, seed: '0', time: '100ms' }));

const start = process.cpuUsage();
const total = { operations: 0, faults: 0 };
for (let seed = 1; seed <= Number(histories); seed++) {
  const prepared = await prepare(system, { ...options, seed: String(seed), time, nemesis });
  const { history, verdicts } = await simulateTest(prepared);
  if (!verdicts.some(({ valid }) => valid === false))
    throw new Error(`seed ${seed} does not show the stale reads of toykv`);
  total.operations += history.callTime.length;
  total.faults += prepared.plan.faults.length;
}
const { user, system: kernel } = process.cpuUsage(start);
const seconds = (user + kernel) / 1e6 / Number(histories);
console.log(
  `${histories} histories with ${total.operations} operations and ${total.faults} planned faults: ` +
    `${seconds.toFixed(2)} s of processor time for each, ${Math.round(3600 / seconds)} in an hour`,
);
// Another version may leave threads behind.
process.exit();
