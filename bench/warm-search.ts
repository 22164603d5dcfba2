/**
 * The processor time until a search whose code is compiled already finds a seeded bug of Raft, without a folder and a report. Each
 * bug is searched from several seeds on. Prints the medians.
 *
 * node bench/warm-search.ts [searches]
 */
import { strict as assert } from 'node:assert';
import { divideSwarm } from '../harness/cli/divide-swarm.ts';
import { prepare } from '../harness/cli/prepare.ts';
import { resultOfSimulated, simulateTest } from '../harness/cli/simulate.ts';

const BUGS = ['stale-read', 'ack-before-commit', 'vote-before-sync', 'compares-lengths', 'counts-old-terms'];
const MAX_TESTS = 500;

async function isViolated(seed: number, bug?: string): Promise<boolean> {
  const [options = {}] = divideSwarm({ runtime: 'sim', nemesis: 'swarm', time: '15s', seed: String(seed) });
  const prepared = await prepare('raft', { ...options, ...(bug && { bug }) });
  return resultOfSimulated(prepared, await simulateTest(prepared)).verdict === 'violation';
}

const median = (numbers: readonly number[]): number =>
  numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? NaN;

for (let seed = 1; seed <= 48; seed++) assert(!(await isViolated(seed)));
const medians: number[] = [];
for (const bug of BUGS) {
  const [tests, ms]: [number[], number[]] = [[], []];
  for (let search = 1; search <= Number(process.argv[2] ?? 5); search++) {
    const before = process.cpuUsage();
    let count = 1;
    while (!(await isViolated(1001 * search + count, bug))) assert(++count < MAX_TESTS);
    const { user, system } = process.cpuUsage(before);
    tests.push(count);
    ms.push(Math.round((user + system) / 1000));
  }
  medians.push(median(ms));
  console.log(`${bug}: ${median(tests)} tests, ${median(ms)} ms`);
}
console.log(`median: ${median(medians)} ms`);
