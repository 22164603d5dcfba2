/**
 * How many histories of an unmodified Node program the simulation runs and checks in an hour of processor time:
 * `npm run bench -- simulated-programs [ROUNDS] [SECONDS] [CHECKOUT]`. They run as those of a night or of `labrys shrink` do, one after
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

const HISTORIES = 5;
const [rounds = '4', seconds = '15', checkout = join(import.meta.dirname, '..')] = process.argv.slice(2);
const load = (file: string): Promise<unknown> => import(pathToFileURL(resolve(checkout, file)).href);
Object.assign(
  process.env,
  ((await load('harness/compile-cache.ts')) as typeof compileCache).cacheCompiledCode(),
);
const { prepare } = (await load('harness/cli/prepare.ts')) as typeof preparing;
const { simulateTest } = (await load('harness/cli/simulate.ts')) as typeof simulating;

const system = resolve(checkout, 'examples/toykv/system.ts');
const options = {
  runtime: 'sim',
  nodes: '3',
  clients: '20',
  rate: '100',
  nemesis: 'partition,kill',
} as const;
/** Each version would plan other faults. */
const faults = Array.from({ length: Math.floor(Number(seconds) / 2) }, (_, number) => ({
  number,
  ...(number % 2 === 0 ? { fault: 'partition', variant: 'halves' } : { fault: 'kill', variant: 'minority' }),
  atMs: 500 + 2000 * number,
  durationMs: 1000,
}));

async function measure(firstSeed: number, count: number): Promise<void> {
  const start = process.cpuUsage();
  let operations = 0;
  for (let seed = firstSeed; seed < firstSeed + count; seed++) {
    const prepared = await prepare(system, { ...options, seed: String(seed), time: `${seconds}s` });
    const { history, verdicts } = await simulateTest({ ...prepared, plan: { ...prepared.plan, faults } });
    if (!verdicts.some(({ valid }) => valid === false))
      throw new Error(`seed ${seed} does not show the stale reads of toykv`);
    operations += history.callTime.length;
  }
  const { user, system: kernel } = process.cpuUsage(start);
  const each = (user + kernel) / 1e6 / count;
  console.log(
    `seeds ${firstSeed} to ${firstSeed + count - 1}, with ${Math.round(operations / count)} operations and ${faults.length} faults each: ` +
      `${each.toFixed(2)} s of processor time for a history, ${Math.round(3600 / each)} in an hour`,
  );
}

// The first round includes the time in which V8 optimises the code.
for (let round = 0; round < Number(rounds); round++) await measure(1 + round * HISTORIES, HISTORIES);
// Another version may leave threads behind.
process.exit();
