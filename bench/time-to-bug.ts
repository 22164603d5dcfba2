/**
 * Measures how much CPU time a swarm needs to find a protocol's seeded bug. The result is the median over consecutive
 * seeds.
 *
 *     node bench/time-to-bug.ts [COMMAND…]
 *
 * Without a command, the tests run as they do in a nightly run: in a process that is already warmed up, without writing
 * a results directory or a report. With a command, such as the `node_modules/.bin/labrys` of any version, each seed is
 * a separate `labrys test`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { wordsOf } from '../harness/plan/command-line.ts';
import type { Pairs } from '../harness/plan/test-options.ts';
import { searchSwarm } from '../harness/run/search.ts';
import { bugCatalogs } from '../test/calibration/bug-catalogs.ts';
import { timeCommand } from './commands.ts';

/** A bug that is not found within this much CPU time counts as never found. */
const MAX_SECONDS = 10;
const command = process.argv.slice(2);
const results = mkdtempSync(join(tmpdir(), 'labrys-bench-'));

/** Runs a swarm with one seed. Returns whether it found a violation, and the CPU time that it took, in seconds. */
type Attempt = (protocol: string, seed: number, options: Pairs, bug?: string) => Promise<[boolean, number]>;

const inProcess: Attempt = async (protocol, seed, options, bug) => {
  const before = process.cpuUsage();
  const swarm = { runtime: 'sim', nemesis: 'swarm', time: 15_000, seed, options, bug } as const;
  const [test] = await Array.fromAsync(searchSwarm({ system: protocol, options: swarm }));
  const { user, system } = process.cpuUsage(before);
  return [test?.tried.verdict === 'violation', (user + system) / 1e6];
};

const byCommand: Attempt = async (protocol, seed, options, bug) => {
  const test = wordsOf({
    system: protocol,
    options: { runtime: 'sim', nemesis: 'swarm', seed, options, bug },
  });
  const { output, seconds } = timeCommand([
    ...command,
    'test',
    ...test,
    '--stop-on-violation',
    '--json',
    '--quiet',
    '--results',
    results,
  ]);
  // Delete the results, because every run also writes an overview page of all earlier runs, which would add to its
  // time.
  rmSync(results, { recursive: true, force: true });
  return [output.includes('"verdict":"violation"'), seconds];
};

const attempt = command.length > 0 ? byCommand : inProcess;
const times: number[] = [];
for (const { protocol, catalog, isProduct } of await bugCatalogs()) {
  if (isProduct) continue;
  for (let seed = 1; command.length === 0 && seed <= 12; seed++)
    if ((await attempt(protocol, seed, {}))[0])
      throw new Error(`false positive: the correct ${protocol} has a violation with seed ${seed}`);
  for (const [bug, { options = {} }] of Object.entries(catalog.bugs)) {
    let [isFound, total] = [false, 0];
    for (let seed = 1; !isFound && total < MAX_SECONDS; seed++) {
      const [found, seconds] = await attempt(protocol, seed, options, bug);
      [isFound, total] = [found, total + seconds];
    }
    times.push(isFound ? total : Infinity);
    console.log(`${protocol} ${bug}: ${isFound ? `${total.toFixed(2)} s` : 'not found'}`);
  }
}
rmSync(results, { recursive: true, force: true });
const median = times.toSorted((a, b) => a - b)[times.length >> 1] as number;
console.log(
  `${times.filter(Number.isFinite).length} of ${times.length} found, median ${median.toFixed(2)} s`,
);
