/**
 * These tests pin the history that each seed produces in the simulation, so that no commit accidentally changes what
 * users' seeds do. Node programs are not included, because their histories depend on the version of Node.
 */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { prepare } from '../harness/plan/prepare.ts';
import type { TestOptions } from '../harness/plan/test-options.ts';
import { recordedFaults } from '../harness/record/recorded-faults.ts';
import { runTest } from '../harness/run/run-test.ts';

const TESTS: readonly (readonly [system: string, TestOptions])[] = [
  ['raft', { workload: 'register', nemesis: 'partition,kill', outages: true }],
  ['raft', { workload: 'list-append', nemesis: 'shifting-members' }],
  ['raft', { nemesis: 'swarm' }],
  ['multi-paxos', { workload: 'queue', nemesis: 'power-failure,torn-writes' }],
  ['zab', { workload: 'set', nemesis: 'failover' }],
  ['nwr', { workload: 'sessions', nemesis: 'partition,clock' }],
  ['primary-backup', { workload: 'register', nemesis: 'zombie-leader' }],
  ['leases', { workload: 'lock', nemesis: 'pause,clock' }],
  ['two-phase-commit', { workload: 'atomic-commit', nemesis: 'message-crash,disk-error' }],
  ['causal', { workload: 'map', nemesis: 'reorder,duplicate' }],
  ['gossip', { workload: 'broadcast', nemesis: 'lossy,slow' }],
  ['basic-paxos', { workload: 'consensus', nemesis: 'chaos' }],
];

const ADVICE = `A seed now gives another simulated history, so the seeds that users have saved no longer repeat their runs.
If that is intended, say so in CHANGELOG.md, and renew the hashes: npm run test:unit -- test/seeds.test.ts --update`;

const hashOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);

/**
 * Runs a test, and returns its line for `seeds.txt`. The hashes in that line exclude the messages that Labrys writes,
 * so that their wording is free to change.
 */
async function lineOf(system: string, options: TestOptions, seed: number): Promise<string> {
  const prepared = await prepare(system, { runtime: 'sim', time: 6000, rate: 40, seed, ...options });
  const { history, annotations } = await runTest(prepared, { needsMap: false });
  const operations = [...history].map(({ process, f, key, input, output, outcome, callTime, returnTime }) => [
    process,
    f,
    key,
    input,
    output,
    outcome,
    callTime,
    returnTime,
  ]);
  const faults = recordedFaults(annotations).map(({ nodes, from, to, tookEffect }) => [
    nodes,
    from,
    to,
    tookEffect,
  ]);
  expect(operations.length).toBeGreaterThan(20);
  expect(faults).not.toEqual([]);
  const name = `${system} ${prepared.workload.name} ${options.nemesis} seed ${seed}`;
  return `${name}: ${operations.length} operations ${hashOf(operations)}, ${faults.length} faults ${hashOf(faults)}\n`;
}

test('seeds give the same simulated histories as before', async () => {
  const lines: string[] = [];
  for (const [index, [system, options]] of TESTS.entries())
    lines.push(await lineOf(system, options, index + 1));
  await expect(lines.join(''), ADVICE).toMatchFileSnapshot('seeds.txt');
});
