/**
 * Measures the combined maximum throughput of the generator, the driver and the recorder, with the history written to
 * disk. By default, 100 clients run without a rate limit against a register in this process. For comparison, Jepsen's
 * peak is reported to be 50,000 operations per second.
 *
 *     node bench/drive.ts [seconds] [clients]
 *
 * As on a real network, every reply arrives in a later turn of the event loop, so all clients have an operation in
 * progress at once. The result counts only if the history is complete and linearizable. A busy machine reduces
 * throughput, so the output also shows operations per second of CPU time. The program does not fail if either figure
 * misses the target.
 */
import { strict as assert } from 'node:assert';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readJsonl, type Operations } from 'knossos-js';
import { OK } from 'knossos-js/results';
import { clientFor } from '../harness/client.ts';
import { drive } from '../harness/drive/drive.ts';
import { createPlan } from '../harness/plan/create-plan.ts';
import { openRecorder } from '../harness/record/recorder.ts';
import type { Cluster, Node } from '../harness/runtime.ts';
import { defineSystem } from '../harness/system.ts';
import { realTime } from '../harness/support/time-real.ts';
import type { Workload } from '../harness/workload.ts';
import { later } from './in-process/later.ts';
import register from '../workloads/register.ts';
import { traitsOf } from '../harness/traits.ts';

const target = 50_000;
const seconds = Number(process.argv[2] ?? 5);
const clients = Number(process.argv[3] ?? 100);

const stored = new Map<unknown, number>();

const system = defineSystem({
  name: 'in-process',
  ports: {},
  recipe: () => ({ command: [] }),
  ready: async () => {},
  clients: [
    clientFor(register, () => ({
      read: ({ key }) => later(() => stored.get(key) ?? null),
      write: ({ key, value }) => later(() => void stored.set(key, value)),
      cas: ({ key, value: [from, to] }) =>
        later(() => {
          if (stored.get(key) !== from) return false;
          stored.set(key, to);
          return true;
        }),
    })),
  ],
});

const node: Node = {
  name: 'n1',
  address: (port) => `n1:${port}`,
  start: async () => {},
  kill: async () => {},
  pause: async () => {},
  resume: async () => {},
  state: async () => 'running',
  lastLines: () => [],
};
const cluster: Cluster = {
  nodes: [node],
  network: { setCuts: async () => {}, probe: async (links) => links.map(() => true) },
  [Symbol.asyncDispose]: async () => {},
};

const folder = mkdtempSync(join(tmpdir(), 'labrys-bench-'));
try {
  const plan = createPlan({
    now: new Date(0),
    seed: 1,
    system: { specifier: 'in-process', name: 'in-process', size: 1 },
    options: {},
    workload: { name: 'register', options: { ...register.defaults } },
    runtime: 'local',
    faults: [],
    clients,
    rate: 'max',
    time: seconds * 1000,
    reproduce: 'again',
    versions: {},
  });
  const time = realTime();
  const processor = process.cpuUsage();
  const recorder = openRecorder(folder, time);
  const {
    operations,
    loop,
    failure,
    seconds: took,
  } = await drive({
    plan,
    system,
    settings: { options: {}, bug: undefined, runtime: 'local' },
    traits: traitsOf('local', system),
    // The cast is safe because the driver accepts any workload, and passes its operations only to the matching client.
    workload: register as unknown as Workload<Operations, Record<string, unknown>>,
    faults: [],
    cluster,
    time,
    recorder,
    log: () => {},
    signal: new AbortController().signal,
  });
  recorder.close();
  const { user, system: kernel } = process.cpuUsage(processor);
  const rate = Math.round(operations.invoked / took);
  const perProcessorSecond = Math.round((operations.invoked / (user + kernel)) * 1e6);

  assert.equal(failure, undefined);
  const path = join(folder, 'history.jsonl');
  const { history, torn } = readJsonl(readFileSync(path));
  assert.equal(torn, undefined);
  assert.equal(history.length, operations.invoked, 'every operation is in the history');
  assert.equal(operations.ok, operations.invoked, 'every operation succeeded');
  assert.ok(history.outcome.every((code) => code === OK));
  assert.ok(history.returnTime.every(Number.isFinite));
  const checks = register.checkers(register.defaults, ['linearizable']);
  for (const checker of checks) {
    const now = (): number => performance.now();
    const verdict = await checker.check(history as never, {
      deadline: now() + 60_000,
      now,
      memoryBytes: 2 ** 30,
    });
    assert.equal(
      verdict.valid,
      true,
      `${checker.name}: ${verdict.reason ?? JSON.stringify(verdict.anomalies[0])}`,
    );
  }
  const megabytes = Math.round(statSync(path).size / 1e6);
  console.log(
    `drive: ${rate.toLocaleString('en')} operations/s over ${took.toFixed(1)} s at concurrency ${plan.clients}, ` +
      `${perProcessorSecond.toLocaleString('en')} per second of CPU time (target ${target.toLocaleString('en')}); ` +
      `${megabytes} MB of history, complete and linearizable; event loop delay: p99 ${loop.p99Ms} ms, maximum ${loop.maxMs} ms`,
  );
} finally {
  rmSync(folder, { recursive: true });
}
