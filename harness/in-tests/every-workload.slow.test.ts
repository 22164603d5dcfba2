import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { loadWorkload, namesOfWorkloads } from '../plan/plugins.ts';
import { generatorOf } from '../drive/load/source.ts';
import { seeded } from '../random.ts';
import { simulation, type Scenario } from './fast-check.ts';
import { runDetails } from './testing/run-details.ts';
import './vitest.ts'; // oxlint-disable-line import/no-unassigned-import

const results = join(tmpdir(), `labrys-workloads-${process.pid}`);
afterAll(() => rmSync(results, { recursive: true, force: true }));
const inMemory = new URL('testing/in-memory.ts', import.meta.url);

/** The protocol with which each workload is tested. The in-memory system handles the workloads that are not listed. */
const PROTOCOLS: Readonly<Record<string, string>> = {
  'atomic-commit': 'two-phase-commit',
  broadcast: 'gossip',
  consensus: 'basic-paxos',
  'hash-slots': 'hashing',
  'list-append': 'raft',
  lock: 'raft',
  map: 'causal',
  membership: 'swim',
  orders: 'order-services',
  queue: 'raft',
  register: 'raft',
  sessions: 'session-store',
  set: 'raft',
};

test.each(namesOfWorkloads())('a correct system passes any part of the workload %s', async (workload) => {
  const { scenarios, run } = await simulation(PROTOCOLS[workload] ?? inMemory, {
    workload,
    operations: 60,
    results,
  });
  const passes = async (scenario: Scenario): Promise<void> => {
    expect(await run(scenario)).toPass();
  };
  await fc.assert(fc.property(scenarios, passes), {
    seed: 1,
    numRuns: 4,
    maxSkipsPerRun: 3,
    endOnFailure: true,
  });
});

test.each([
  ['lock', ['use', 'release'], ['acquire']],
  ['lease', ['renew'], ['grant']],
  ['redelivery', ['ack', 'nack'], ['receive']],
  ['consumers', ['commit'], ['read', 'resume']],
])('a scenario of %s leaves out %j without %j', async (name, dependent) => {
  const workload = await loadWorkload(name);
  const generator = generatorOf(workload.main(workload.defaults, seeded(1)));
  const turn = { process: 0, node: 'n1', time: 0, random: seeded(1) };
  expect(generator).toHaveProperty('replay');
  for (const f of dependent) expect(generator.replay?.({ f, key: 'x0', value: 1 }, turn)).toBeUndefined();
});

test('a scenario uses a lock with the token of its own run, and only within the lease', async () => {
  const { run } = await simulation('raft', { workload: 'lock', results });
  const steps = [
    [0, 500, 'acquire'],
    [0, 600, 'use'],
    [1, 9000, 'acquire'],
    [1, 9100, 'use'],
    [0, 9200, 'use'],
  ] as const;
  const operations = steps.map(([client, atMs, f]) => ({
    client,
    atMs,
    f,
    key: 'x0',
    value: f === 'use' ? 77 : undefined,
  }));
  expect(await run({ seed: 1, faults: [], operations })).toPass();
});

test('the workload of the guide runs without being named, and a violation shrinks to one operation', async () => {
  const options = { with: { counters: 1 }, operations: 20, results };
  const { scenarios, run } = await simulation(
    new URL('testing/doubling-counter.ts', import.meta.url),
    options,
  );
  const { counterexample, errorInstance } = await runDetails(
    fc.property(scenarios, async (scenario) => {
      expect(await run(scenario)).toPass();
    }),
    { seed: 1 },
  );
  // The shrunk counterexample needs no read of its own, because the final phase reads the counter anyway.
  expect(counterexample?.[0].operations).toMatchObject([{ f: 'add' }]);
  expect((errorInstance as Error).message).toMatch(/Client \d+ read c0/);
});
