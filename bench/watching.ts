/**
 * Measures what the checks during a run cost: the processor time of the harness and its threads for a run on real nodes and for a simulated
 * one, with and without them. The two runs are processes that run at the same time, so a busy machine slows both alike. The time of real
 * nodes is not counted. Then it measures the memory of the excerpts over a million operations and more.
 *
 * node bench/watching.ts [seconds] [local|sim]
 */
import { strict as assert } from 'node:assert';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { execa } from 'execa';
import { Excerpts } from '../harness/judge/excerpt.ts';
import { prepare } from '../harness/plan/prepare.ts';
import { enterNamespace } from '../harness/provision/local/enter-namespace.ts';
import type { Recorder } from '../harness/record/recorder.ts';
import { runTest } from '../harness/run/run-test.ts';

const [seconds = '30', only, ...ofChild] = process.argv.slice(2);

/** In µs for each operation. */
async function processorTime(
  system: string,
  runtime: 'local' | 'sim',
  isWatched: boolean,
  length: number,
): Promise<number> {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  const time = length * (runtime === 'sim' ? 30_000 : 1000);
  const prepared = await prepare(system, { time, runtime, seed: 1 });
  const workload = isWatched ? prepared.workload : { ...prepared.workload, hasRegisters: undefined };
  const before = process.cpuUsage();
  const { result, history } = await runTest({ ...prepared, workload }, { results: results.path });
  assert.equal(result.verdict, 'pass', result.sentence);
  const { user, system: kernel } = process.cpuUsage(before);
  return (user + kernel) / history.length;
}

async function compare(system: string, runtime: string): Promise<void> {
  const inChild = async (kind: string): Promise<number> =>
    Number((await execa(process.execPath, [import.meta.filename, seconds, runtime, system, kind])).stdout);
  const [watched, without] = await Promise.all([inChild('watched'), inChild('without')]);
  const ratio = (watched / without).toFixed(2);
  console.log(
    `${system}, ${runtime}: ${Math.round(watched)} µs for each operation, ${Math.round(without)} without the checks: ${ratio} ×`,
  );
}

function measureMemory(): void {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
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
}

const [system, kind] = ofChild;
if (system === undefined) {
  for (const runtime of only === undefined ? ['local', 'sim'] : [only])
    for (const each of ['raft', 'causal']) await compare(each, runtime);
  measureMemory();
} else {
  enterNamespace();
  console.log(
    await processorTime(system, only === 'sim' ? 'sim' : 'local', kind === 'watched', Number(seconds)),
  );
}
