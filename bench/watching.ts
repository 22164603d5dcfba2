/**
 * Measures what the checks during a run cost: the processor time of the harness and its threads for a run on real nodes and for a simulated
 * one, with and without them in turn. The time of real nodes is not counted. Then it measures the memory of the excerpts over a million operations and more.
 *
 * node bench/watching.ts [seconds] [local|sim] [rounds]
 */
import { strict as assert } from 'node:assert';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Excerpts } from '../harness/judge/excerpt.ts';
import { prepare } from '../harness/plan/prepare.ts';
import { enterNamespace } from '../harness/provision/local/enter-namespace.ts';
import type { Recorder } from '../harness/record/recorder.ts';
import { runTest } from '../harness/run/run-test.ts';

enterNamespace();
const seconds = Number(process.argv[2] ?? 30);
const runtimes = (['local', 'sim'] as const).filter((each) => each === (process.argv[3] ?? each));
const rounds = Number(process.argv[4] ?? 4);
setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;
using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));

/** In µs for each operation. */
async function processorTime(
  system: string,
  runtime: 'local' | 'sim',
  isWatched: boolean,
  length = seconds,
): Promise<number> {
  const time = length * (runtime === 'sim' ? 30_000 : 1000);
  const prepared = await prepare(system, { time, runtime, seed: 1 });
  const workload = isWatched ? prepared.workload : { ...prepared.workload, hasRegisters: undefined };
  // Otherwise a run pays for the garbage of the previous one.
  collectGarbage();
  const before = process.cpuUsage();
  const { result, history } = await runTest({ ...prepared, workload }, { results: results.path });
  assert.equal(result.verdict, 'pass', result.sentence);
  const { user, system: kernel } = process.cpuUsage(before);
  return (user + kernel) / history.length;
}

for (const runtime of runtimes)
  for (const system of ['raft', 'causal']) {
    await processorTime(system, runtime, true, 5);
    const pairs: (readonly [without: number, watched: number])[] = [];
    for (let round = 0; round < rounds; round++) {
      const isWatchedFirst = round % 2 === 1;
      const first = await processorTime(system, runtime, isWatchedFirst);
      const second = await processorTime(system, runtime, !isWatchedFirst);
      pairs.push(isWatchedFirst ? [second, first] : [first, second]);
    }
    const sum = (i: 0 | 1): number => pairs.reduce((total, pair) => total + pair[i], 0);
    const ratios = pairs.map(([without, watched]) => (watched / without).toFixed(2));
    console.log(
      `${system}, ${runtime}: ${Math.round(sum(1) / rounds)} µs for each operation, ${Math.round(sum(0) / rounds)} without the checks: ${(sum(1) / sum(0)).toFixed(2)} × (${ratios.join(', ')})`,
    );
  }

const excerpts = new Excerpts();
let index = 0;
const counting = { invoke: () => index++, end: () => index++ } as unknown as Recorder;
const recorder = excerpts.observe(counting, { now: () => index });
for (let operation = 1; operation <= 3e6; operation++) {
  const key = `x${Math.floor(operation / 2500) * 10 + (operation % 10)}`;
  recorder.invoke(0, 'n1', 'write', key, operation);
  recorder.end(0, 'ok', 'write', key, undefined);
  if (operation % 5000 === 0) excerpts.next();
  if (operation % 1e6 !== 0) continue;
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  console.log(
    `after ${operation / 1e6} million operations: ${Math.round((heapUsed + arrayBuffers) / 1e6)} MB`,
  );
}
