import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { labrysInProcess, scratch } from '../../test/integration/labrys.ts';
import { EnvironmentError } from '../errors.ts';
import { openEnvironment, prepare, type PreparedTest } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { localLeftovers, runsInProgress } from '../provision/run-registry.ts';
import { exitCodes } from '../record/exit-codes.ts';
import type { Result } from '../record/result.ts';
import { runTest } from './run-test.ts';
import { searchSwarm } from './search.ts';
import { onFixedSeed } from '../../checkers/src/linearizable/testing/reference-comparison.ts';

/**
 * Strips the parts of a result that may differ between equivalent runs: the file names, the durations of the checks,
 * and the message count. Messages are counted only in runs that write to a directory.
 */
function comparable(result: Result): unknown {
  const { run: _, recheck: __, files: ___, metrics, ...rest } = result;
  const json = JSON.stringify({ ...rest, metrics: { ...metrics, checkMs: 0, messages: 0 } });
  return JSON.parse(json, (name, value: unknown) => (name === 'ms' ? 0 : value));
}

/** Modifies a test so that its clients' reads fail in the final phase. */
function withFailingFinalReads(prepared: PreparedTest): PreparedTest {
  const { workload, system } = prepared;
  const { final } = workload;
  let isFinal = false;
  const failing = (client: object): object =>
    new Proxy(client, {
      get: (target, f: string) =>
        isFinal && workload.reads.includes(f)
          ? () => Promise.reject(new Error('no answer'))
          : Reflect.get(target, f),
    });
  const clients = system.clients.map((binding) => ({
    ...binding,
    open: async (connection: Parameters<typeof binding.open>[0]) => failing(await binding.open(connection)),
  })) as unknown as typeof system.clients;
  return {
    ...prepared,
    system: { ...system, clients },
    workload: {
      ...workload,
      final: final && ((options, random) => ((isFinal = true), final(options, random))),
    },
  };
}

/**
 * Runs a test once in memory and once with a run directory, and then rechecks the run in that directory. Asserts that
 * all three results are the same.
 */
async function sameEverywhere(prepared: () => Promise<PreparedTest>): Promise<Result> {
  using results = scratch();
  const inMemory = await runTest(await prepared());
  const { folder = '', result } = await runTest(await prepared(), { results: results.path });
  expect(readFileSync(join(folder, 'history.jsonl'), 'utf8')).toBe(String(inMemory.source));
  expect(comparable(result)).toEqual(comparable(inMemory.result));
  const resultFile = join(folder, 'result.json');
  rmSync(resultFile);
  const { code } = await labrysInProcess('check', folder, '--quiet');
  expect(code).toBe(exitCodes[result.verdict]);
  const checked = JSON.parse(readFileSync(resultFile, 'utf8')) as Result;
  expect(comparable(checked)).toEqual(comparable(result));
  return result;
}

const tests = fc.constantFrom<readonly [string, TestOptions]>(
  ['raft', { workload: 'register' }],
  ['raft', { workload: 'register', bug: 'votes-for-anyone' }],
  ['raft', { workload: 'list-append', bug: 'ack-before-commit' }],
  ['gossip', {}],
  ['nwr', { workload: 'register', options: { w: 1, r: 1 } }],
  ['two-phase-commit', { options: { trace: 'yes' } }],
);

test(
  'a test has the same result in memory, in a directory and by `labrys check`',
  { timeout: 600_000 },
  async () => {
    const verdicts = new Set<string>();
    const nemesis = fc.constantFrom('none', 'partition', 'kill,pause', 'swarm');
    await fc.assert(
      fc.property(
        tests,
        nemesis,
        fc.nat(),
        fc.boolean(),
        async ([system, given], faults, seed, failsAtEnd) => {
          const options = { ...given, runtime: 'sim', nemesis: faults, time: 4000, rate: 40, seed } as const;
          const change = failsAtEnd ? withFailingFinalReads : (same: PreparedTest) => same;
          verdicts.add((await sameEverywhere(async () => change(await prepare(system, options)))).verdict);
        },
      ),
      {
        numRuns: Number(process.env['FC_RUNS'] ?? 100),
        endOnFailure: true,
        examples: [
          [['raft', {}], 'none', 1, false],
          [['raft', {}], 'none', 1, true],
          [['nwr', { workload: 'register', options: { w: 1, r: 1 } }], 'partition', 1, false],
        ],
      },
    );
    onFixedSeed(() => {
      expect([...verdicts]).toEqual(expect.arrayContaining(['pass', 'undecided', 'violation']));
    });
  },
);

test.each([1, 2, 3])(
  'correct gossip causes no false positive if its final reads fail (seed %i)',
  async (seed) => {
    const options = { runtime: 'sim', nemesis: 'partition', time: 10_000, rate: 40, seed } as const;
    const { verdict } = await sameEverywhere(async () =>
      withFailingFinalReads(await prepare('gossip', options)),
    );
    expect(verdict).toBe('undecided');
  },
);

test('a cluster that does not start has the same result everywhere, too', async () => {
  const setup = (): Promise<void> => Promise.reject(new EnvironmentError('the license has expired'));
  const result = await sameEverywhere(async () => {
    const prepared = await prepare('raft', { runtime: 'sim', seed: 1 });
    return { ...prepared, system: { ...prepared.system, setup } };
  });
  expect(result).toMatchObject({
    verdict: 'could-not-run',
    reason: expect.stringMatching(/license has expired/),
  });
});

test('the tests of a swarm have the time limit of --check-budget', async () => {
  const system = join(import.meta.dirname, 'testing/timed-checker.ts');
  const options = { runtime: 'sim', nemesis: 'swarm', time: 30_000, seed: 1, checkBudget: 1234 } as const;
  const runs = await Array.fromAsync(searchSwarm({ system, options }));
  const limits = runs.map(({ run }) => Number(run?.result.checks[0]?.facts['ms']));
  expect(limits).toHaveLength(2);
  for (const ms of limits) expect(ms).toBeLessThanOrEqual(1235);
});

test('`labrys clean` knows the logs that a specification needs, which are gone when the test ends', async () => {
  const prepared = await prepare('two-phase-commit', {
    runtime: 'sim',
    options: { trace: 'yes' },
    time: 1000,
    seed: 1,
  });
  const { plan } = prepared;
  const environment = openEnvironment(prepared);

  let folder = '';
  const run: typeof environment.run = async (act) => {
    expect(await runsInProgress()).toContain(plan.run);
    const [found] = (await localLeftovers()).filter((leftover) => leftover.run === plan.run);
    folder = /\S+$/.exec(found?.what ?? '')?.[0] ?? '';
    expect(existsSync(folder)).toBe(true);
    return environment.run(act);
  };
  await runTest(prepared, { environment: { ...environment, run } });
  expect(existsSync(folder)).toBe(false);
});

test('a seed has the same history after other seeds', async () => {
  const textOf = async (seed: number): Promise<string> =>
    String(
      (await runTest(await prepare('raft', { runtime: 'sim', nemesis: 'swarm', time: 5000, seed }))).source,
    );
  const first = await textOf(2);
  expect(await textOf(3)).not.toBe(first);
  expect(await textOf(2)).toBe(first);
});
