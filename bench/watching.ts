/**
 * Measures the checks that run while a test is still in progress. It covers real nodes and the simulation, with a
 * register (`raft`) and with sessions (`causal`).
 *
 * - `cost` is the CPU time of the harness and its threads, with and without the checks. The two runs happen at the same
 *   time in separate processes, so a busy machine slows both equally. The CPU time of real nodes is not counted.
 * - `delay` is the wall time from a stale read until the progress line reports it. The stale read occurs after one
 *   second in one run, and after `seconds` in another. Along the way, the benchmark prints the main thread's memory use
 *   after a garbage collection. In the simulation, that figure includes the memory of the nodes.
 *
 *     node bench/watching.ts [cost|delay] [seconds] [local|sim]
 */
import { strict as assert } from 'node:assert';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { Call, ClientBinding } from '../harness/client.ts';
import { prepare } from '../harness/plan/prepare.ts';
import { enterNamespace } from '../harness/provision/local/enter-namespace.ts';
import { runTest, type Progress } from '../harness/run/run-test.ts';

type Runtime = 'local' | 'sim';

const [measured, seconds = '30', only, ...ofChild] = process.argv.slice(2);

/**
 * Returns the real time in seconds. It uses `process.uptime`, because `performance` is forbidden during a simulation.
 */
const wallSeconds = (): number => process.uptime();

/** Runs a test and returns its CPU time per operation, in µs. */
async function processorTime(system: string, runtime: Runtime, isWatched: boolean): Promise<number> {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  const time = Number(seconds) * (runtime === 'sim' ? 30_000 : 1000);
  const prepared = await prepare(system, { time, runtime, seed: 1 });
  const workload = isWatched ? prepared.workload : { ...prepared.workload, hasRegisters: undefined };
  const before = process.cpuUsage();
  const { result, history } = await runTest({ ...prepared, workload }, { results: results.path });
  assert.equal(result.verdict, 'pass', result.sentence);
  const { user, system: kernel } = process.cpuUsage(before);
  return (user + kernel) / history.length;
}

/**
 * Injects a single stale read once `isDue` is set. The read returns a value that the same session has already
 * overwritten.
 */
class StaleRead {
  /** The time at which the stale read returned, according to {@link wallSeconds}. */
  at: number | undefined;
  isDue = false;
  readonly #written = new Map<string, readonly unknown[]>();

  wrap(binding: ClientBinding): ClientBinding {
    return {
      ...binding,
      open: async (connection) => {
        const client = await binding.open(connection);
        const through = (f: string) => async (call: Call) => {
          const name = `${call.session.id} ${call.key}`;
          return this.#answer(f, name, call.value, await client[f]?.(call));
        };
        return { ...client, read: through('read'), write: through('write') };
      },
    };
  }

  #answer(f: string, name: string, value: unknown, output: unknown): unknown {
    if (!this.isDue || this.at !== undefined) return output;
    const written = this.#written.get(name) ?? [];
    if (f === 'write') this.#written.set(name, [...written, value]);
    if (f === 'write' || written.length < 2) return output;
    this.at = wallSeconds();
    return written.at(-2);
  }
}

async function delay(system: string, runtime: Runtime, after: number): Promise<string> {
  using results = mkdtempDisposableSync(join(tmpdir(), 'labrys-bench-'));
  const time = runtime === 'sim' ? 5 * 3_600_000 : (after + 60) * 1000;
  const prepared = await prepare(system, { time, runtime, seed: 1 });
  const stale = new StaleRead();
  const clients = prepared.system.clients.map((binding) => stale.wrap(binding));
  const [stop, abandon] = [new AbortController(), new AbortController()];
  const memory: string[] = [];
  let [began, told] = [0, ''];
  const update = ({ invoked, hasViolation }: Progress): void => {
    began ||= wallSeconds();
    if (memory.length < 4 && wallSeconds() - began >= (after * (memory.length + 1)) / 4) {
      globalThis.gc?.();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      memory.push(`${Math.round((heapUsed + arrayBuffers) / 1e6)} MB at ${invoked.toLocaleString('en')}`);
      stale.isDue = memory.length === 4;
    }
    if (hasViolation !== true || stop.signal.aborted) return;
    told = `reported after ${(wallSeconds() - (stale.at ?? Number.NaN)).toFixed(1)} s`;
    stop.abort();
  };
  const { result } = await runTest(
    { ...prepared, system: { ...prepared.system, clients } },
    {
      results: results.path,
      observer: { print: () => {}, update },
      interrupts: { stop: stop.signal, abandon: abandon.signal },
    },
  );
  assert.equal(result.verdict, 'violation', result.sentence);
  assert(told !== '', 'the violation was found only at the end');
  return `${told}; ${memory.join(', ')} operations; peak with the report ${process.resourceUsage().maxRSS >> 10} MB`;
}

async function measure(what: string, system: string, runtime: string): Promise<void> {
  const inChild = async (kind: string): Promise<string> =>
    (
      await execa(process.execPath, [
        '--expose-gc',
        import.meta.filename,
        what,
        seconds,
        runtime,
        system,
        kind,
      ])
    ).stdout;
  if (what === 'delay') {
    for (const after of ['1', seconds])
      console.log(`${system}, ${runtime}, a stale read after ${after} s: ${await inChild(after)}`);
    return;
  }
  const [watched = 0, without = 0] = (await Promise.all([inChild('watched'), inChild('without')])).map(
    Number,
  );
  const ratio = (watched / without).toFixed(2);
  console.log(
    `${system}, ${runtime}: ${Math.round(watched)} µs per operation, ${Math.round(without)} without the checks: ${ratio} ×`,
  );
}

const [system, kind] = ofChild;
if (system === undefined) {
  for (const what of measured === undefined ? ['cost', 'delay'] : [measured])
    for (const runtime of only === undefined ? ['local', 'sim'] : [only])
      for (const each of ['raft', 'causal']) await measure(what, each, runtime);
} else {
  enterNamespace();
  const runtime = only === 'sim' ? 'sim' : 'local';
  console.log(
    measured === 'delay'
      ? await delay(system, runtime, Number(kind))
      : await processorTime(system, runtime, kind === 'watched'),
  );
}
