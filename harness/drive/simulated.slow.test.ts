import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { casRegister, linearizable, readJsonl, type Operations } from 'knossos-js';
import { afterAll, expect, test } from 'vitest';
import kill from '../../nemesis/kill.ts';
import partition from '../../nemesis/partition.ts';
import pause from '../../nemesis/pause.ts';
import register from '../../workloads/register.ts';
import { createPlan } from '../plan/create-plan.ts';
import { loadSystem } from '../plan/plugins.ts';
import { memoryRecorder } from '../record/recorder.ts';
import type { Fault } from '../fault.ts';
import type { Settings } from '../system.ts';
import type { Workload } from '../workload.ts';
import { drive } from './drive.ts';
import { traitsOf } from '../traits.ts';

const raft = await loadSystem('raft');
/** These tests perform a complete run with the real workload, faults and protocol, but do not check its history. */
const folder = mkdtempSync(join(tmpdir(), 'labrys-simulated-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function simulated(
  seed: number,
  bug?: string,
  faults: readonly (Fault & { readonly variant?: string })[] = [partition, kill, pause],
) {
  const settings: Settings = { options: {}, bug, runtime: 'sim' };
  const world = raft.simulation?.(seed, settings);
  if (!world) throw new Error('raft has no simulation');
  const { time, runtime, run } = world;
  const plan = createPlan({
    now: new Date(0),
    seed,
    system: { specifier: 'raft', name: 'raft' },
    options: {},
    workload: { name: 'register', options: { ...register.defaults }, finalWaitMs: 0 },
    runtime: 'sim',
    faults,
    hasLeader: true,
    time: 20_000,
    reproduce: 'again',
    versions: {},
  });
  const recorder = memoryRecorder(time);
  const { signal } = new AbortController();
  const spec = { run: plan.run, folder, nodes: plan.nodes, ports: raft.ports, log: () => {} };
  const summary = await run(async () => {
    await using cluster = await runtime.provision(
      { ...spec, recipe: (self, members) => raft.recipe(self, members, settings) },
      signal,
    );
    return await drive({
      plan,
      system: raft,
      settings,
      traits: traitsOf('sim', raft),
      // The cast is safe because the driver invokes only the workload's own operations.
      workload: register as unknown as Workload<Operations, Record<string, unknown>>,
      faults,
      cluster,
      time,
      recorder,
      log: () => {},
      signal,
    });
  });
  return { summary, text: recorder.text() };
}

async function isLinearizable(text: string): Promise<boolean | 'unknown'> {
  const now = (): number => performance.now();
  const { history } = readJsonl(text);
  const checker = linearizable<Operations, unknown, Operations>(casRegister as never);
  return (await checker.check(history, { deadline: now() + 20_000, now, memoryBytes: 2 ** 28 })).valid;
}

test('in the simulation, the same seed yields the same history, byte for byte', async () => {
  const [first, second, other] = [await simulated(1), await simulated(1), await simulated(2)];
  expect(second.text).toBe(first.text);
  expect(other.text).not.toBe(first.text);
  expect(first.summary).toMatchObject({ interrupted: false, crashes: [] });
  expect(first.summary.failure).toBeUndefined();
  expect(first.summary.faults.confirmed).toBeGreaterThan(0);
  expect(first.summary.operations.ok).toBeGreaterThan(500);
});

test('correct Raft is linearizable, and Raft with stale reads is not', async () => {
  for (const seed of [1, 2, 3])
    expect([seed, await isLinearizable((await simulated(seed)).text)]).toEqual([seed, true]);
  for (let seed = 1; seed <= 12; seed++)
    if ((await isLinearizable((await simulated(seed, 'stale-read')).text)) === false) return;
  expect.unreachable('no violation in twelve runs');
});

test('a fault that targets a role hits a node that reports this role', async () => {
  const { text, summary } = await simulated(3, undefined, [{ ...pause, variant: '@follower' }]);
  expect(summary.faults.confirmed).toBeGreaterThan(2);
  const { marks: annotations } = readJsonl(text);
  const leading = new Set<string>();
  let withLeader = 0;
  for (const { name, nodes = [], details } of annotations) {
    const [node = ''] = nodes;
    if (name === 'role') leading[details?.['role'] === 'leader' ? 'add' : 'delete'](node);
    if (name === 'fault') expect(leading.has(node)).toBe(false);
    if (name === 'fault' && leading.size > 0) withLeader++;
  }
  expect(withLeader).toBeGreaterThan(2);
});
