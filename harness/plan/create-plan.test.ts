import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EnvironmentError, UsageError } from '../errors.ts';
import { createPlan } from './create-plan.ts';
import { readPlan, writePlan } from '../record/plan-file.ts';
import { parsePlan } from '../record/plan.ts';
import { minOneByOneMs } from './schedule-one-by-one.ts';
import { parseDuration, parseNemesis, parseNumbers, printDuration, printNumbers } from './parse.ts';
import { argumentsOf, quoted } from '../support/shell-words.ts';
import type { PlanRequest } from './request.ts';
import { runId } from './run-id.ts';

const problemsOfPlan = (value: unknown): readonly string[] => parsePlan(value).problems ?? [];

const request: PlanRequest = {
  now: new Date('2026-11-21T02:14:07.123Z'),
  seed: 7,
  system: { specifier: 'etcd', name: 'etcd' },
  options: { reads: 'linearizable' },
  workload: { name: 'register', options: { keys: 10 }, finalWaitMs: 0 },
  runtime: 'docker',
  reproduce: 'npx labrys test etcd',
  faults: [
    { name: 'partition', variants: ['halves', 'one', 'bridge'] },
    { name: 'kill', variants: ['one', 'leader'], variant: 'leader' },
  ],
  hasLeader: true,
  time: 60_000,
  versions: { labrys: '0.1.0' },
};

const anyRequest = fc
  .record({
    seed: fc.nat(),
    time: fc.integer({ min: 1000, max: 300_000 }),
    faults: fc.subarray([...request.faults, { name: 'pause', variants: ['one', 'all'] }]),
    hasLeader: fc.boolean(),
    system: fc.constantFrom(request.system, { ...request.system, electionMs: 5000 }),
  })
  .map((some) => ({ ...request, ...some }));

test('the request determines the plan, which survives serialization', async () => {
  await fc.assert(
    fc.property(anyRequest, (asked) => {
      const plan = createPlan(asked);
      expect(createPlan(asked)).toEqual(plan);
      expect(JSON.parse(JSON.stringify(plan))).toEqual(plan);
      expect(problemsOfPlan(plan)).toEqual([]);
    }),
  );
});

test('a longer run requires no more operations, so that a slow system can pass', () => {
  const required = (ms: number): number => createPlan({ ...request, time: ms }).requires.okOperations;
  expect([required(1000), required(3_600_000)]).toEqual([10, 10]);
});

test('in leaderless systems, no fault targets the leader unless requested', () => {
  const faults = [{ name: 'kill', variants: ['one', 'leader'] }];
  const variantsOf = (hasLeader: boolean, kinds = faults) =>
    new Set(createPlan({ ...request, faults: kinds, hasLeader }).faults.map(({ variant }) => variant));
  expect(variantsOf(true)).toEqual(new Set(['one', 'leader']));
  expect(variantsOf(false)).toEqual(new Set(['one']));
  expect(variantsOf(false, [{ name: 'kill', variants: ['leader'] }])).toEqual(new Set(['leader']));
});

test.each([
  ['partition', ['halves', 'leader'], undefined, 20_000],
  ['partition', ['halves', 'leader'], 'leader', 20_000],
  ['pause', ['one', 'leader'], undefined, 60_000],
])(
  'a system that takes long to replace its leader is given the time: %s %j %s',
  (name, variants, variant, ms) => {
    const faults = [{ name, variants, ...(variant !== undefined && { variant }) }];
    const longest = (seed: number, electionMs?: number): number => {
      const system = { ...request.system, ...(electionMs !== undefined && { electionMs }) };
      const { faults: schedule } = createPlan({ ...request, seed, faults, time: ms, system });
      return Math.max(...schedule.map((it) => (it.variant === 'leader' ? it.durationMs : 0)));
    };
    const seeds = Array.from({ length: 50 }, (_, seed) => seed);
    expect(Math.min(...seeds.map((seed) => longest(seed, 5000)))).toBeGreaterThanOrEqual(5000);
    expect(Math.min(...seeds.map((seed) => longest(seed)))).toBeLessThan(3000);
  },
);

test('there are no faults at the beginning and the end, and never more than three at once', async () => {
  await fc.assert(
    fc.property(anyRequest, (asked) => {
      const { faults } = createPlan(asked);
      expect(faults.length > 0).toBe(asked.faults.length > 0);
      const end = asked.time - Math.min(5000, asked.time * 0.25);
      for (const { atMs, durationMs, fault, variant } of faults) {
        expect(atMs).toBeGreaterThanOrEqual(Math.floor(Math.min(3000, asked.time * 0.15)));
        expect(durationMs).toBeGreaterThanOrEqual(20);
        expect(atMs + durationMs).toBeLessThanOrEqual(end + 1);
        const { variants, variant: requested } = asked.faults.find(({ name }) => name === fault)!;
        expect(requested === undefined ? variants : [requested]).toContain(variant);
        expect(
          faults.filter((it) => it.atMs < atMs && it.atMs + it.durationMs > atMs + 1).length,
        ).toBeLessThan(3);
      }
      expect(faults.map(({ number }) => number)).toEqual(faults.map((_, i) => i));
    }),
  );
});

test('within a minute, every fault is injected, and some overlap', () => {
  const plans = Array.from({ length: 50 }, (_, seed) => createPlan({ ...request, seed }));
  for (const { faults } of plans)
    expect(new Set(faults.map(({ fault }) => fault))).toEqual(new Set(['partition', 'kill']));
  const overlaps = plans.filter(({ faults }) =>
    faults.some((it, i) => faults.slice(0, i).some((other) => other.atMs + other.durationMs > it.atMs)),
  );
  expect(overlaps.length).toBeGreaterThan(30);
});

test('with all faults, each is injected by itself first, and then they are mixed', async () => {
  const kinds = ['kill', 'pause', 'partition', 'clock', 'slow', 'lossy', 'reset', 'corrupt'];
  const faults = [
    ...kinds.map((name) => ({ name, variants: ['one', 'leader'] })),
    { name: 'zombie-leader', variants: ['default'], injectionMs: 3200 },
  ];
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 0, max: 300_000 }), (seed, extraMs) => {
      const ms = Math.ceil(minOneByOneMs(faults)) + extraMs;
      const plan = createPlan({ ...request, seed, faults, time: ms, oneByOne: true });
      const { faults: schedule } = plan;
      const [single, mixed] = [schedule.slice(0, faults.length), schedule.slice(faults.length)];
      expect(single.map(({ fault }) => fault).toSorted()).toEqual(faults.map(({ name }) => name).toSorted());
      for (const [i, { atMs, durationMs }] of single.entries())
        expect((schedule[i + 1]?.atMs ?? Infinity) - atMs - durationMs).toBeGreaterThanOrEqual(2499);
      expect(mixed.length).toBeGreaterThan(0);
      expect(Math.max(...schedule.map(({ atMs }) => atMs))).toBeLessThan(ms - 4000);
      expect(problemsOfPlan(plan)).toEqual([]);
    }),
  );
});

test('scenarios follow each other, beside other faults in their own windows, and each is scheduled', async () => {
  const scenarios = ['zombie-leader', 'lagging-successor', 'failover'].map((name) => ({
    name,
    variants: ['default'],
    injectionMs: 3000,
  }));
  const faults = [...request.faults, ...scenarios];
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const { faults: schedule } = createPlan({ ...request, seed, faults });
      const scheduled = schedule.filter(({ variant }) => variant === 'default');
      expect(new Set(scheduled.map(({ fault }) => fault)).size).toBe(scenarios.length);
      for (const { atMs, exclusive } of scheduled) {
        expect(exclusive).toBe(true);
        // Every ordinary fault that starts before a scenario must have ended by the time the scenario starts.
        expect(
          schedule.filter(
            (it) => it.variant !== 'default' && it.atMs < atMs && it.atMs + it.durationMs > atMs + 1,
          ),
        ).toEqual([]);
      }
      const { faults: alone } = createPlan({ ...request, seed, faults: scenarios });
      expect(new Set(alone.map(({ fault }) => fault)).size).toBe(scenarios.length);
      expect(alone.every(({ exclusive }) => exclusive === true)).toBe(true);
    }),
  );
});

test('sets of numbers are printed as ranges', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(30)), (numbers) => {
      const sorted = numbers.toSorted((a, b) => a - b);
      expect(parseNumbers('--only-faults', printNumbers(sorted))).toEqual(sorted);
    }),
  );
  expect(printNumbers([3, 7, 8, 9])).toBe('3,7-9');
  for (const wrong of ['', '3-1', 'a', '1,,2', '0-999999999'])
    expect(() => parseNumbers('--only-faults', wrong)).toThrow(/is not a number or a range/);
});

test('selected faults and operations keep their numbers, and everything else remains the same', () => {
  const all = createPlan(request);
  const onlyFaults = [all.faults.at(-1)?.number ?? 0];
  const some = createPlan({ ...request, onlyFaults, onlyOperations: [3, 4, 9] });
  expect(some.faults).toEqual([all.faults.at(-1)]);
  expect(some.phases).toEqual([{ ...all.phases[0], operations: [3, 4, 9] }, ...all.phases.slice(1)]);
  expect(problemsOfPlan(some)).toEqual([]);
});

test('faults and operations that a run does not have cannot be selected', () => {
  expect(() => createPlan({ ...request, onlyFaults: [1, 98, 99] })).toThrow(
    'the schedule has no fault 98-99',
  );
  expect(() => createPlan({ ...request, faults: [], onlyFaults: [1] })).toThrow(
    'the schedule has no fault 1',
  );
  expect(() => createPlan({ ...request, faults: [], onlyOperations: [999_999] })).toThrow(
    'has only about 18000 operations',
  );
});

test('the error for a duration says what is wrong with it', () => {
  expect(() => parseDuration('0s', '--deadline')).toThrow(
    '--deadline 0s: should be a duration greater than 0',
  );
  expect(() => parseDuration('3', '--deadline')).toThrow('with a unit');
  expect(() => parseDuration('200h', '--deadline')).toThrow('at most one week');
});

test('a quoted command line is split into the same words', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string()), (words) => {
      const given = words.filter((word) => word !== '');
      expect(argumentsOf(given.map(quoted).join(' '))).toEqual(given);
    }),
  );
  expect(argumentsOf(String.raw`raft  --with a="b c" d\ e`)).toEqual(['raft', '--with', 'a=b c', 'd e']);
});

test('a plan has the given settings', () => {
  const plan = createPlan({ ...request, faults: [], nodes: 5, rate: 'max', deadline: 10_000 });
  expect(plan.deadlineMs).toBe(10_000);
  expect(plan.nodes).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
  expect(plan.phases[0]).toEqual({ name: 'main', seconds: 60, faultsAllowed: false });
});

test('a run id is a valid name for folders and containers', async () => {
  expect(runId(request.now, 'etcd', 'register', 7)).toBe('2026-11-21T02-14-07-etcd-register-7');
  await fc.assert(
    fc.property(fc.string(), fc.string(), fc.nat(), (system, workload, seed) => {
      expect(runId(request.now, system, workload, seed)).toMatch(/^[A-Za-z0-9][A-Za-z0-9-]{0,56}$/);
    }),
  );
});

test('a plan is read back as written and never overwritten: the next run gets another id', () => {
  const results = mkdtempSync(join(tmpdir(), 'labrys-plan-'));
  const plan = createPlan(request);
  const { folder, plan: written } = writePlan(join(results, 'new'), plan);
  expect(folder).toBe(join(results, 'new', plan.run));
  expect(written).toEqual(plan);
  expect(readPlan(folder)).toEqual(plan);
  for (const run of [`${plan.run}-2`, `${plan.run}-3`]) {
    const next = writePlan(join(results, 'new'), plan);
    expect(next).toEqual({ folder: join(results, 'new', run), plan: { ...plan, run } });
    expect(readPlan(next.folder)).toEqual(next.plan);
    expect(readPlan(folder)).toEqual(plan);
  }
  writeFileSync(join(results, 'file'), '');
  expect(() => writePlan(join(results, 'file'), plan)).toThrow(EnvironmentError);
  expect(() => readPlan(results)).toThrow('it has no plan.json');
  writeFileSync(join(folder, 'plan.json'), '{"format":');
  expect(() => readPlan(folder)).toThrow(UsageError);
  rmSync(results, { recursive: true });
});

test('runs that start at the same time create their results folder together', async () => {
  const results = mkdtempSync(join(tmpdir(), 'labrys-plan-'));
  const [rounds, threads] = [50, 2];
  const workerData = {
    files: new URL('../record/plan-file.ts', import.meta.url).href,
    arrived: new Int32Array(new SharedArrayBuffer(4)),
    plan: createPlan(request),
    results,
    rounds,
    threads,
  };
  const code = `
    const { files, arrived, plan, results, rounds, threads } = require('node:worker_threads').workerData;
    import(files).then(({ writePlan }) => {
      for (let round = 1; round <= rounds; round++) {
        Atomics.add(arrived, 0, 1);
        while (Atomics.load(arrived, 0) < round * threads);
        try {
          writePlan([results, round, 'a', 'b', 'c', 'd'].join('/'), plan);
        } catch (error) {
          Atomics.store(arrived, 0, rounds * threads);
          throw error;
        }
      }
    });`;
  const workers = Array.from(
    { length: threads },
    () => new Worker(code, { eval: true, workerData, execArgv: ['--conditions=@labrys/source'] }),
  );
  await Promise.all(workers.map((worker) => once(worker, 'exit')));
  for (let round = 1; round <= rounds; round++)
    expect(readdirSync(join(results, `${round}/a/b/c/d`))).toHaveLength(threads);
  rmSync(results, { recursive: true });
});

test('all problems of a plan are reported at once, with their positions', () => {
  const plan = createPlan(request);
  const broken = {
    ...plan,
    clients: 0,
    runtime: 'cloud',
    nodes: ['n1', 'n1'],
    faults: [{ ...plan.faults[0], atMs: -1 }],
    check: null,
  };
  expect(problemsOfPlan(broken)).toEqual([
    'runtime: should be local or docker or kubernetes or ssh or vm or sim, but is "cloud"',
    'nodes: should be a list of unique names, but is ["n1","n1"]',
    'clients: should be a whole number of at least 1, but is 0',
    'faults[0].atMs: should be a number of at least 0, but is -1',
    'check: should be an object, but is null',
  ]);
  expect(problemsOfPlan({ ...plan, phases: [] })).toEqual([
    'phases: should begin with main',
    'phases[0].faultsAllowed: should be true, because faults are scheduled',
  ]);
  expect(problemsOfPlan({ ...plan, format: 'labrys/plan@9' })).toEqual([
    'format: "labrys/plan@9" is from another version of Labrys; this version reads labrys/plan@3',
  ]);
  expect(
    problemsOfPlan({ ...plan, seed: -0.5, nodes: ['../n1'], deadlineMs: Infinity, versions: [] }),
  ).toEqual([
    'seed: should be a whole number from 0 to 4294967295, but is -0.5',
    'nodes[0]: should be a name of letters, digits, dots and hyphens, but is "../n1"',
    'deadlineMs: should be a number greater than 0, but is null',
    'versions: should be an object, but is []',
  ]);
  expect(problemsOfPlan({ ...plan, check: { seconds: 1 } })).toEqual([
    'check.memoryBytes: should be a number greater than 0, but is absent',
  ]);
  expect(problemsOfPlan(null)).toEqual(['the file: should be an object, but is null']);
});

test('the system sets the default rate, and the request takes precedence', () => {
  const system = { ...request.system, rate: 60 };
  const rateOf = (asked: Partial<PlanRequest>): number | undefined =>
    createPlan({ ...request, ...asked }).phases[0]?.perSecond;
  expect(rateOf({ system })).toBe(60);
  expect(rateOf({ system, rate: 20 })).toBe(20);
  expect(rateOf({})).toBe(300);
});

test('durations, rates and faults are parsed', () => {
  expect(['60s', '500ms', '1.5m', '2h'].map((text) => parseDuration(text))).toEqual([
    60_000, 500, 90_000, 7_200_000,
  ]);
  expect([60_000, 500, 90_000, 7_200_000].map(printDuration)).toEqual(['60s', '500ms', '90s', '7200s']);
  for (const wrong of ['60', '', '0s', '-1s', '1 day', '1e9h'])
    expect(() => parseDuration(wrong)).toThrow(UsageError);
  expect(parseNemesis('partition:halves, kill, pause:@view-service')).toEqual([
    { name: 'partition', variant: 'halves' },
    { name: 'kill' },
    { name: 'pause', variant: '@view-service' },
  ]);
  expect(parseNemesis('./my-faults/slow.ts:one,/tmp/x.mjs')).toEqual([
    { name: './my-faults/slow.ts', variant: 'one' },
    { name: '/tmp/x.mjs' },
  ]);
  expect(parseNemesis('none')).toEqual([]);
  for (const wrong of ['', 'kill,', 'kill:', 'kill:@', 'a b'])
    expect(() => parseNemesis(wrong)).toThrow(UsageError);
});

test('with an interval, faults follow each other with pauses, and even a short run has one', async () => {
  await fc.assert(
    fc.property(
      fc.nat(),
      fc.integer({ min: 2000, max: 120_000 }),
      fc.integer({ min: 1000, max: 20_000 }),
      (seed, time, nemesisInterval) => {
        const { faults } = createPlan({ ...request, seed, time, nemesisInterval });
        expect(faults.length).toBeGreaterThan(0);
        for (const [i, { atMs, durationMs }] of faults.entries()) {
          expect(durationMs).toBeLessThanOrEqual(Math.ceil(1.5 * nemesisInterval));
          const next = faults[i + 1];
          expect(atMs + durationMs).toBeLessThanOrEqual(
            next ? next.atMs - Math.floor(nemesisInterval / 2) : time,
          );
        }
      },
    ),
  );
});

test('availability is required only while clients can reach running nodes', () => {
  const available = { ...request, availability: 'total' } as const;
  expect(() => createPlan({ ...available, faults: request.faults.slice(1) })).toThrow(
    '--availability cannot be required under kill:leader',
  );
  const faults = [{ name: 'partition', variants: ['one', 'clients'], onlyCuts: true }];
  const plan = createPlan({ ...available, faults });
  expect([plan.requires.availability, new Set(plan.faults.map(({ variant }) => variant))]).toEqual([
    1,
    new Set(['one']),
  ]);
});
