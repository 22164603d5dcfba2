import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  casRegister,
  linearizable,
  tabulate,
  type CasRegisterOps,
  type HistoryEvent,
  type Key,
} from 'knossos-js';
import { expect, onTestFinished, test } from 'vitest';
import { simulate } from '../../workloads/testing/simulate.ts';
import counter from '../../workloads/counter.ts';
import lock from '../../workloads/lock.ts';
import register, { type RegisterOps } from '../../workloads/register.ts';
import rwRegister from '../../workloads/rw-register.ts';
import set from '../../workloads/set.ts';
import { seeded } from '../random.ts';
import type { Plan } from '../record/plan.ts';
import type { Limits } from '../system.ts';
import type { Result, ShownOperation } from '../record/result.ts';
import { readPlan } from '../record/plan-file.ts';
import type { AnyWorkload } from '../workload.ts';
import { closingPart } from '../report/terminal.ts';
import { judge, type JudgeOptions } from './judge.ts';
import { readHistory } from './read-history.ts';
import { writeResult } from '../record/result-file.ts';
import misbehaving from './testing/misbehaving.ts';
import { plan, runFolder, withFault, type UnnumberedEvent } from './testing/run.ts';

const root = join(import.meta.dirname, '../..');

/**
 * Erases the type of a workload's options. They come from a JSON plan, and only the workload itself knows their type.
 */
const any = (workload: unknown): AnyWorkload => workload as AnyWorkload;
const registerWorkload = { workload: any(register), file: join(root, 'workloads/register.ts') };
const confirmed = { outcome: 'confirmed', how: 'probes found 4 cut links blocked and 2 other links open' };
const faults: Plan['faults'] = [{ number: 0, fault: 'partition', variant: 'one', atMs: 10, durationMs: 50 }];

/**
 * Generates a linearizable history of registers. With `stale`, every fiftieth read returns an earlier value instead.
 * The function also records the values of each key in `values`.
 */
function load(stale = false, values = new Map<Key | undefined, unknown[]>()): UnnumberedEvent[] {
  let reads = 0;
  const events = simulate<RegisterOps>(
    register.main(register.defaults, seeded(7)),
    (key, f, input) => {
      const written = values.get(key) ?? [null];
      const current = written.at(-1);
      if (f === 'read') return stale && ++reads % 50 === 0 && written.length > 2 ? written.at(-3) : current;
      if (f === 'cas' && (input as unknown[])[0] !== current) return false;
      values.set(key, [...written, f === 'cas' ? (input as unknown[])[1] : input]);
      return f === 'cas' ? true : undefined;
    },
    { seed: 7, operations: 1500, clients: 8, lost: 0.03, reads: register.reads },
  );
  return events;
}

/** Converts the operations of a counterexample back into history events. */
function eventsOf(operations: readonly ShownOperation[]): HistoryEvent[] {
  const about = ({ process, f, key }: ShownOperation) => ({ process, f, ...(key !== undefined && { key }) });
  return operations
    .flatMap((one): Omit<HistoryEvent, 'index'>[] => [
      { time: one.call, ...about(one), type: 'invoke', value: one.input },
      { time: one.return ?? Infinity, ...about(one), type: one.outcome, value: one.output },
    ])
    .toSorted((a, b) => a.time - b.time)
    .map((event, index) => ({ ...event, index }));
}

async function judged(
  events: readonly UnnumberedEvent[] | undefined,
  {
    how,
    tail,
    ...some
  }: Partial<Plan> & { how?: JudgeOptions & Partial<typeof registerWorkload>; tail?: string } = {},
) {
  const folder = await runFolder(events, some, tail);
  onTestFinished(() => rm(folder, { recursive: true }));
  const { workload, file, ...options } = { ...registerWorkload, ...how };
  const result = await judge({ plan: readPlan(folder), workload, workloadFile: file }, readHistory(folder), {
    ...options,
    folder,
    onResult: (known) => writeResult(folder, known),
  });
  expect(JSON.parse(await readFile(join(folder, 'result.json'), 'utf8'))).toEqual(
    JSON.parse(JSON.stringify(result)),
  );
  expect((await readdir(folder)).filter((name) => name.endsWith('.tmp'))).toEqual([]);
  return result;
}

test('a pass is announced before the other isolation levels are decided', async () => {
  const events = [0, 1, 2].flatMap((i): UnnumberedEvent[] => {
    const write = ['w', 'x', i + 1];
    return [
      { time: 2 * i, process: 0, f: 'txn', type: 'invoke', value: [['r', 'x', null], write] },
      { time: 2 * i + 1, process: 0, f: 'txn', type: 'ok', value: [['r', 'x', i || null], write] },
    ];
  });
  const early: Result[] = [];
  const late = await judged(events, {
    workload: { name: 'rw-register', options: {} },
    models: ['read-committed'],
    requires: { ...plan.requires, allowLittleEvidence: true },
    how: {
      workload: any(rwRegister),
      file: join(root, 'workloads/rw-register.ts'),
      onVerdict: (known) => early.push(known),
    },
  });
  const serializable = ({ map }: Result) => map?.find(({ promise }) => promise === 'serializable')?.proof;
  expect([...early, late].map((result) => [result.verdict, serializable(result)])).toEqual([
    ['pass', 'unknown'],
    ['pass', 'proven'],
  ]);
  expect(closingPart(plan, late, { colour: false, width: 100 }, early[0])).toContain(
    'The history also satisfies: strict serializable.',
  );
});

test('a violation that was found during the run decides the verdict, although the history is linearizable', async () => {
  const annotation = {
    type: 'mark',
    time: 5e6,
    name: 'violation',
    what: 'n1 and n2 were both leader in term 3',
    details: { check: 'reports of the nodes', kind: 'two leaders', since: 5e6 },
  } as const;
  const result = await judged([annotation, ...load()]);
  expect(result).toMatchObject({
    verdict: 'violation',
    sentence: 'n1 and n2 were both leader in term 3, at 0.005 s.',
    counterexample: { checker: 'reports of the nodes', operations: [] },
    checks: [{ checker: 'linearizable', valid: true }, { valid: false }],
  });
});

test('a cluster that acknowledges no write is undecided, and a violation beyond the limit that the system sets', async () => {
  const refusals = Array.from({ length: 60 }, (_, process): UnnumberedEvent[] => [
    { time: process * 5e8, process, node: 'n1', type: 'invoke', f: 'write', key: 'x', value: process },
    { time: (process + 1) * 5e8, process, type: 'fail', f: 'write', key: 'x', error: 'no leader' },
  ]).flat();
  const phase = (what: string, time: number) => ({ type: 'mark', name: 'phase', what, time }) as const;
  const events = [phase('main', 0), ...refusals, phase('end', 30e9)];
  expect(await judged(events)).toMatchObject({
    verdict: 'undecided',
    sentence: expect.stringContaining('no write was acknowledged from 0.000 s to 30.000 s') as string,
  });
  const withLimit = (silence: number | 'any') =>
    judged(events, { requires: { ...plan.requires, limits: { silence } } });
  expect(await withLimit(20)).toMatchObject({
    verdict: 'violation',
    sentence: expect.stringMatching(/^The system exceeded its limit: no write was acknowledged/) as string,
  });
  const late = { type: 'mark', name: 'client late', what: 'a client gave no answer', time: 30e9 } as const;
  const requires = { ...plan.requires, limits: { silence: 20 } };
  expect((await judged([...events, late], { requires })).verdict).toBe('undecided');
  expect((await withLimit('any')).sentence).toContain('no operation succeeded');
});

test('a node that never stops growing is undecided, and a violation beyond the limit that the system sets', async () => {
  const annotation = { type: 'mark', name: 'phase' } as const;
  const sizes = Array.from({ length: 14 }, (_, i): UnnumberedEvent => ({
    type: 'mark',
    name: 'size',
    what: 'n2 grows',
    time: (i + 1) * 2e9,
    nodes: ['n2'],
    details: { memory: 1e6, disk: i * 1e8 },
  }));
  const events = [
    { ...annotation, what: 'main', time: 0 },
    ...load(),
    ...sizes,
    { ...annotation, what: 'end', time: 30e9 },
  ];
  const withLimits = (limits: Limits) => judged(events, { requires: { ...plan.requires, limits } });
  expect(await withLimits({ silence: 'any' })).toMatchObject({
    verdict: 'undecided',
    sentence: expect.stringContaining(
      'the data directory of n2 grew by 600 MB in the last 15 s of the load (600,000 kB per operation)',
    ) as string,
  });
  expect((await withLimits({ silence: 'any', growth: 100 })).verdict).toBe('violation');
  expect((await withLimits({ silence: 'any', growth: 'any' })).verdict).toBe('pass');
});

const misbehaved = (checkers: readonly string[], check: Partial<Plan['check']> = {}) =>
  judged(load(), {
    workload: { name: 'misbehaving', options: { checkers } },
    check: { ...plan.check, ...check },
    how: { workload: any(misbehaving), file: join(import.meta.dirname, 'testing/misbehaving.ts') },
  });

test('a linearizable history under a confirmed fault passes, and the sentence claims no more than that', async () => {
  const result = await judged(withFault(load(), { from: 20e6, to: 60e6, evidence: confirmed }), {
    faults,
  });
  expect(result.verdict).toBe('pass');
  expect(result.sentence).toMatch(
    /^All 1,500 operations on \d+ keys are linearizable under 1 confirmed fault\. This run found no violation\. It does not prove that none exists\.$/,
  );
  expect(result.evidence.every(({ enough }) => enough)).toBe(true);
  expect(result.evidence).toContainEqual({
    what: 'faults confirmed by a probe',
    required: 'all',
    seen: '1 of 1',
    enough: true,
  });
  expect(result.metrics).toMatchObject({ operations: 1500, faults: 1, faultsConfirmed: 1 });
  expect(result.metrics.ok + result.metrics.failed + result.metrics.unknown).toBe(1500);
  expect(result.metrics.overlappedFaults).toBeGreaterThan(10);
});

test('a stale read is a violation, reported with its operations and the active fault', async () => {
  const result = await judged(
    withFault(load(true), {
      from: 0,
      to: 1e12,
      evidence: { outcome: 'indeterminate', reason: 'not probed' },
    }),
    { faults },
  );
  expect(result.verdict).toBe('violation');
  // All other consistency models were checked, too.
  expect(result.map?.filter(({ reason }) => reason === 'it was not judged')).toEqual([]);
  expect(result.map?.[0]).toMatchObject({ promise: 'linearizable', proof: 'refuted' });
  expect(result.counterexample?.faults).toEqual([
    { name: 'partition', what: 'n1 | n2 n3', nodes: ['n1'], from: 0, to: 1000, needs: ['cut'] },
  ]);
  const shown = result.counterexample?.operations ?? [];
  const alone = tabulate(eventsOf(shown) as Iterable<HistoryEvent<CasRegisterOps>>).history;
  const context = { now: () => performance.now(), deadline: performance.now() + 1000, memoryBytes: 2 ** 28 };
  expect(shown.length).toBeGreaterThan(1);
  expect(linearizable(casRegister).check(alone, context)).toMatchObject({
    valid: false,
  });
  expect(result.sentence).toMatch(
    /^[\d.]+ % of reads returned stale values \(\d+ of \d+\)\. Client \d+ .* at 0\.\d{3} s .*, although .* earlier\.$/,
  );
});

test('if a check has several parts, the violated one is named', async () => {
  const ask = (client: number, at: number, answer: unknown): UnnumberedEvent[] =>
    [{ type: 'invoke', time: at } as const, { type: 'ok', time: at + 1e6, value: answer } as const].map(
      (event) => ({ ...event, process: client, f: 'acquire', key: 'x0' }),
    );
  // Client 0 never comes back, and 10 s later it still holds the lock.
  const { verdict, counterexample } = await judged([...ask(0, 0, [null, null]), ...ask(1, 10e9, false)], {
    workload: { name: 'lock', options: { ...lock.defaults } },
    how: { workload: any(lock), file: join(root, 'workloads/lock.ts') },
  });
  expect([verdict, counterexample?.checker]).toEqual(['violation', 'recovery']);
});

test('an unconfirmed fault makes a pass undecided, and the sentence says why', async () => {
  const evidence = { outcome: 'indeterminate', reason: 'n1→n3 still let messages through' };
  const result = await judged(withFault(load(), { from: 20e6, to: 60e6, evidence }), { faults });
  expect(result).toMatchObject({
    verdict: 'undecided',
    reason: 'not enough evidence',
    sentence:
      'No violation was found, but the run is inconclusive: no probe confirmed the partition at 0.020 s: n1→n3 still let messages through.',
  });
});

test('skipped faults are no evidence', async () => {
  const evidence = { outcome: 'skipped', reason: 'no healthy node is the leader' };
  const result = await judged(withFault(load(), { from: 20e6, to: 60e6, evidence }), { faults });
  expect(result.verdict).toBe('undecided');
  expect(result.metrics).toMatchObject({ faults: 0, overlappedFaults: 0 });
});

test('a pass says so if most faults were skipped', async () => {
  const evidence = { outcome: 'skipped', reason: 'a majority must stay up' };
  let events = withFault(load(), { from: 20e6, to: 60e6, evidence: { outcome: 'confirmed', how: 'probed' } });
  for (const from of [70e6, 80e6]) events = withFault(events, { from, to: from + 1e6, evidence });
  expect(await judged(events, { faults })).toMatchObject({
    verdict: 'pass',
    sentence: expect.stringContaining(
      'fault. 2 of 3 faults were skipped, most often because a majority must stay up. This',
    ),
    metrics: { faults: 1, faultsSkipped: 2 },
  });
});

test('with too few operations, the verdict is undecided', async () => {
  const requires = { ...plan.requires, okOperations: 10_000 };
  const result = await judged(load(), { requires });
  expect(result.verdict).toBe('undecided');
  expect(result.sentence).toMatch(
    /^No violation was found, but the run is inconclusive: 1,\d\d\d operations succeeded, but a pass requires 10,000\. Try a longer --time, more --clients or a higher --rate\.$/,
  );
});

test('a fault that no operation overlapped leaves the verdict undecided', async () => {
  const last = Math.max(...load().map(({ time }) => time));
  const result = await judged(withFault(load(), { from: last + 1e9, to: last + 2e9, evidence: confirmed }), {
    faults,
  });
  expect(result).toMatchObject({
    verdict: 'undecided',
    sentence: expect.stringMatching(
      /: no operation overlapped the partition at \d+\.\d{3} s\. Try a longer /,
    ),
  });
});

test('many unknown outcomes without a fault leave the verdict undecided, with the commonest error', async () => {
  const times = (base: number) => Array.from({ length: 40 }, (_, i) => base + i);
  const timeouts = times(100_000).flatMap((process): UnnumberedEvent[] => [
    { time: 1e12, process, type: 'invoke', f: 'write', key: 'x0', value: process },
    { time: 2e12, process, type: 'info', f: 'write', key: 'x0', error: `no answer in ${process} ms` },
  ]);
  const few = load().slice(0, 400);
  const sorted = (events: UnnumberedEvent[]) => events.toSorted((a, b) => a.time - b.time);
  const result = await judged(sorted([...few, ...timeouts]));
  expect(result).toMatchObject({
    verdict: 'undecided',
    reason: '40 errors occurred that no fault explains',
    sentence: expect.stringContaining(' The error was “no answer in 100000 ms”'),
    unexplained: [{ message: 'no answer in 100000 ms', count: 40, operations: ['write'] }],
  });
  // The same timeouts are acceptable if a fault was active at the time.
  const during = withFault(sorted([...few, ...timeouts]), { from: 0, to: 3e12, evidence: confirmed });
  expect((await judged(during, { faults })).verdict).toBe('pass');
});

test('unanswered additions that can hide the loss of more than 5 % leave the verdict undecided', async () => {
  const add = (process: number, type: 'ok' | 'info'): UnnumberedEvent[] => [
    { time: process * 1e6, process, type: 'invoke', f: 'add', key: 'x0', value: 1 },
    { time: process * 1e6 + 1, process, type, f: 'add', key: 'x0' },
  ];
  const additions = Array.from({ length: 110 }, (_, i) => add(i, i % 11 === 0 ? 'info' : 'ok')).flat();
  const judgedWith = async (value: number) =>
    judged(
      [
        ...additions,
        { time: 1e9, process: 200, type: 'invoke', f: 'read', key: 'x0' },
        { time: 1e9 + 1, process: 200, type: 'ok', f: 'read', key: 'x0', value },
      ],
      {
        workload: { name: 'counter', options: { ...counter.defaults } },
        clients: 1,
        how: { workload: any(counter), file: join(root, 'workloads/counter.ts') },
      },
    );
  expect(await judgedWith(100)).toMatchObject({
    verdict: 'undecided',
    reason: 'up to 10 of 100 acknowledged increments could have been lost without being noticed',
  });
  // A read of 110 or 105 shows that all or half of the ten additions with unknown outcomes were applied, which leaves
  // little room for an unnoticed loss.
  expect((await judgedWith(110)).verdict).toBe('pass');
  expect((await judgedWith(105)).verdict).toBe('pass');
});

test('a key that no operation could use in the end leaves the verdict undecided', async () => {
  const end = 1e12;
  const phase = (what: string, time: number) => ({ type: 'mark', name: 'phase', what, time }) as const;
  const tries = (key: string, last: HistoryEvent['type']) =>
    [1, 2, 3, 4, 5].flatMap((i): UnnumberedEvent[] => {
      const operation = { process: 100_000 + i, f: 'read', key };
      const type = i === 5 ? last : 'fail';
      return [
        { ...operation, time: end + i * 1e6, type: 'invoke' },
        {
          ...operation,
          time: end + i * 1e6 + 1,
          type,
          ...(type === 'ok' ? { value: null } : { error: 'no stream' }),
        },
      ];
    });
  const values = new Map<Key | undefined, unknown[]>();
  const main = load(false, values);
  const written = new Set(main.flatMap((event) => ('key' in event ? [event.key] : [])));
  const finalReads = [...written].flatMap((key): UnnumberedEvent[] => [
    { process: 100_000, f: 'read', key, time: end, type: 'invoke' },
    { process: 100_000, f: 'read', key, time: end, type: 'ok', value: values.get(key)?.at(-1) ?? null },
  ]);
  const final = (last: HistoryEvent['type'], reads = finalReads): UnnumberedEvent[] => [
    phase('main', 0),
    ...main,
    phase('final', end),
    ...reads,
    ...tries('new1', 'ok'),
    ...tries('new2', last),
    phase('end', 2 * end),
  ];
  expect((await judged(final('ok'))).verdict).toBe('pass');
  expect((await judged(final('ok', []))).reason).toMatch(/written keys were not read at the end$/);
  expect(await judged(final('fail'))).toMatchObject({
    verdict: 'undecided',
    reason: 'no operation on 1 key (new2) succeeded after all faults were healed',
    sentence: expect.stringContaining(
      'so lost data would go unnoticed. The most common error was “no stream”.',
    ),
  });
  const unconnected = [phase('main', 0), ...load(), phase('final', end), phase('end', 2 * end)];
  expect((await judged(unconnected)).reason).toBe('no operation succeeded after all faults were healed');
  const cache = { requires: { ...plan.requires, limits: { evictions: 'any' as const } } };
  expect((await judged(final('fail'), cache)).verdict).toBe('pass');
  // Each key is read three times, which matches what the workload `register` does on a three-node cluster.
  const thrice = ['new1', 'new2'].flatMap((key) => tries(key, 'fail').slice(0, 6));
  const silence = thrice.map((event, i) => ({ ...event, time: end + i }));
  expect(
    await judged([phase('main', 0), ...load(), phase('final', end), ...silence, phase('end', 2 * end)]),
  ).toMatchObject({
    verdict: 'undecided',
    reason: 'no operation on 2 keys, such as new1, succeeded after all faults were healed',
  });
  const atEachNode = tries('new2', 'fail')
    .slice(0, 6)
    .map((event, i) => ({ ...event, time: end + 1e7 + i, node: `n${(i >> 1) + 1}` }));
  const partly = [phase('main', 0), ...load(), phase('final', end), ...tries('new1', 'ok'), ...atEachNode];
  expect((await judged([...partly, phase('end', 2 * end)])).reason).toMatch(/no operation on 1 key \(new2\)/);
});

test.each([
  { workload: any(set), add: 7, lacking: [6] },
  { workload: any(counter), add: 7, lacking: 6 },
])(
  'an eventually consistent $workload.name can have a violation only in reads after the faults',
  async ({ workload, add, lacking }) => {
    const phase = (what: string, time: number) => ({ type: 'mark', name: 'phase', what, time }) as const;
    const done = (
      time: number,
      node: string,
      f: string,
      input: unknown,
      output: unknown,
    ): UnnumberedEvent[] => [
      { time, process: time, node, type: 'invoke', f, key: 'k', value: input },
      { time: time + 1, process: time, type: 'ok', f, key: 'k', value: output },
    ];
    const main = [
      phase('main', 0),
      ...done(10, 'n1', 'add', 6, 6),
      ...done(20, 'n1', 'add', add, add),
      ...done(30, 'n2', 'read', null, lacking),
    ];
    const verdictOf = async (events: UnnumberedEvent[]) => {
      const { checks } = await judged(events, {
        workload: { name: workload.name, options: { mayBeStale: true, within: 0 } },
        how: { workload, file: join(root, `workloads/${workload.name}.ts`) },
      });
      return checks[0]?.valid;
    };
    const final = [...main, phase('final', 40)];
    expect(await verdictOf(main)).toBe('unknown');
    expect(await verdictOf([...final, phase('end', 60)])).toBe('unknown');
    expect(await verdictOf([...final, ...done(50, 'n2', 'read', null, lacking), phase('end', 60)])).toBe(
      false,
    );
  },
);

test('a required event that never occurred is reported', async () => {
  const writes = load().filter((event) => 'f' in event && event.f === 'write');
  const result = await judged(writes, { requires: { ...plan.requires, okOperations: 1 } });
  expect(result.sentence).toBe(
    'No violation was found, but the run is inconclusive: the history does not show that a read overlapped a write. Try a longer --time, more --clients or a higher --rate.',
  );
});

test('if an operation never succeeds, its error is reported instead of advice to run longer', async () => {
  const events = load().map((event) =>
    'f' in event && event.f === 'read' && event.type === 'ok'
      ? { ...event, type: 'fail' as const, error: 'x is undefined' }
      : event,
  );
  const { sentence } = await judged(events, { requires: { ...plan.requires, okOperations: 1 } });
  expect(sentence).toMatch(
    /a read overlapped a write\. No read succeeded in [\d,]+ attempts\. The most common error was “x is undefined”\.$/,
  );
});

test('if some calls fail because of a mistake in the client, it is reported instead of that advice', async () => {
  const writes = load().filter((event) => 'f' in event && event.f === 'write');
  const what = '351 × read: Cannot read properties of undefined (my-system.ts:29:42)';
  const { sentence } = await judged([...writes, { type: 'mark', time: 1e12, name: 'errors', what }], {
    requires: { ...plan.requires, okOperations: 1 },
  });
  expect(sentence).toMatch(`a read overlapped a write. Fix the client first: ${what}.`);
});

test('an empty history is undecided', async () => {
  const result = await judged([]);
  expect(result).toMatchObject({
    verdict: 'undecided',
    sentence: 'Nothing was tested: the history has no operations.',
    checks: [],
  });
});

test('a run that was interrupted before its first operation says so', async () => {
  const cutShort = { why: 'interrupted', message: 'it was interrupted' } as const;
  expect(await judged(undefined, { how: { cutShort } })).toMatchObject({
    verdict: 'undecided',
    sentence: 'Nothing was tested: it was interrupted.',
  });
});

test('a run without any operation could not run, and says why', async () => {
  const message =
    'n3: never became ready: it exited with code 1 after 0.4 s ("bind: address already in use").';
  const result = await judged(undefined, { how: { cutShort: { why: 'failed', message } } });
  expect(result).toMatchObject({ verdict: 'could-not-run', sentence: message, checks: [] });
  expect(result.evidence.map(({ what }) => what)).toEqual(['the run completed']);
});

test('a run that failed midway could not run, unless its history has a violation', async () => {
  const annotation = { type: 'mark', time: 1e12, name: 'failed', what: 'n2: the disk is full.' } as const;
  expect(await judged([...load(), annotation])).toMatchObject({
    verdict: 'could-not-run',
    sentence: 'n2: the disk is full.',
  });
  expect(await judged([...load(true), annotation])).toMatchObject({ verdict: 'violation' });
  // If the client is faulty, the history may contain responses that the system never gave, so the violation does not
  // count.
  const clientAnnotation = { ...annotation, details: { faultyClient: true } };
  const faulty = await judged([...load(true), { ...clientAnnotation, what: 'the client is wrong.' }]);
  expect(faulty).toMatchObject({ verdict: 'could-not-run', sentence: 'the client is wrong.', checks: [] });
  expect(faulty).not.toHaveProperty('counterexample');
});

test.each([
  [['main'], 'it ended in its main phase'],
  [['healing', 'end'], 'it ended before its main phase'],
])('a run whose phases are %j was cut short', async (phases, why) => {
  const annotations = phases.map((what) => ({ type: 'mark', time: 1e12, name: 'phase', what }) as const);
  const result = await judged([...load(), ...annotations]);
  expect(result.sentence).toBe(
    `No violation was found, but the run is inconclusive: the run was cut short: ${why}.`,
  );
});

const crash = {
  type: 'mark',
  time: 1e12,
  name: 'crash',
  what: 'n2 crashed unexpectedly with exit code 2',
  details: { code: 2, lastLines: ['panic: out of ids', 'goroutine 1 [running]:'] },
} as const;

test('a crash is a violation, which the verdict names before any other', async () => {
  const sentence = 'n2 crashed unexpectedly with exit code 2 at 1000.000 s: “panic: out of ids”.';
  expect(await judged([...load(), crash])).toMatchObject({
    verdict: 'violation',
    sentence,
    symptoms: [{ name: 'crash/exit code 2: panic: out of ids' }],
  });
  const both = await judged([...load(true), crash]);
  expect(both.sentence).toContain(`${sentence} There is also another violation.`);
  expect([both.symptoms?.length, both.counterexample?.checker]).toEqual([2, 'linearizable']);
});

test('with --allow-crashes, a crash is mentioned with a pass', async () => {
  const result = await judged([...load(), crash], { requires: { ...plan.requires, allowCrashes: true } });
  expect(result.verdict).toBe('pass');
  expect(result.sentence).toContain(
    ' n2 crashed unexpectedly with exit code 2 at 1000.000 s. This run found',
  );
});

test('an interrupted run does not pass', async () => {
  const cutShort = { why: 'interrupted', message: 'Ctrl-C after 12 s' } as const;
  expect(await judged(load(), { how: { cutShort } })).toMatchObject({
    verdict: 'undecided',
    sentence:
      'No violation was found, but the run is inconclusive: the run was cut short: Ctrl-C after 12 s.',
  });
});

test('an incomplete last line is skipped and reported', async () => {
  const result = await judged(load(), { tail: '{"index":100000,"ti' });
  expect(result.verdict).toBe('undecided');
  expect(result.evidence.find(({ what }) => what === 'the run completed')?.seen).toMatch(
    /^no: its history ends in the middle of line \d,\d\d\d$/,
  );
  expect(result.metrics.operations).toBe(1500);
});

test('a malformed history is rejected with the position of the error', async () => {
  await expect(judged(load(), { tail: 'no JSON\n' })).rejects.toThrow(/history\.jsonl:3001:2: expected JSON/);
});

test.each([
  ['throws', 'unexpected value'],
  ['exits', 'it exited with code 3'],
  ['unknown', 'out of time on key x3'],
])('a check is undecided if its checker %s', async (name, reason) => {
  const result = await misbehaved(['fine', name]);
  expect(result.checks.map(({ valid }) => valid)).toEqual([true, 'unknown']);
  expect(result).toMatchObject({
    verdict: 'undecided',
    reason,
    sentence: `The ${name} check gave no result: ${reason}.`,
  });
});

test('a checker that does not stop is terminated, and does not block this thread', async () => {
  let ticks = 0;
  const timer = setInterval(() => ticks++, 10);
  const result = await misbehaved(['spins'], { seconds: 0.5 });
  clearInterval(timer);
  expect(result).toMatchObject({
    verdict: 'undecided',
    reason: 'it did not stop at its deadline. Try a longer --check-budget, or a shorter history',
  });
  expect(ticks).toBeGreaterThan(5);
});

test.each(['hoards', 'hoards buffers'])(
  'a checker that %s is terminated at its memory limit',
  async (name) => {
    const result = await misbehaved([name], { memoryBytes: 2 ** 26, seconds: 90 });
    expect(result).toMatchObject({
      verdict: 'undecided',
      reason: expect.stringMatching(/^it needed more than 576 MiB\. Run .* --memory/),
    });
  },
  120_000,
);

test('a user’s workload can be in any directory, and imports this installation', async () => {
  const elsewhere = await mkdtemp(join(tmpdir(), 'labrys-own-'));
  onTestFinished(() => rm(elsewhere, { recursive: true }));
  const file = join(elsewhere, 'own.mjs');
  await writeFile(
    file,
    `import { casRegister, linearizable } from 'knossos-js';
     import { UsageError } from 'labrys';
     export default { checkers: () => [{ ...linearizable(casRegister), name: UsageError.name }] };`,
  );
  const result = await judged(load(), { how: { workload: any(register), file } });
  expect(result.checks).toMatchObject([{ checker: 'linearizable', valid: true }]);
});

test('a violation takes precedence over failed checkers', async () => {
  const result = await misbehaved(['throws', 'false', 'exits']);
  expect(result.verdict).toBe('violation');
});

/**
 * Builds ten consecutive writes that succeed after 1 ms. `last` overrides the outcome and the duration, in
 * milliseconds, of the last few.
 */
function tenWrites(...last: readonly (readonly ['ok' | 'fail' | 'info', number])[]): UnnumberedEvent[] {
  return Array.from({ length: 10 }, (_, process): UnnumberedEvent[] => {
    const [type, ms] = last[process - 10 + last.length] ?? ['ok', 1];
    const write = { process, f: 'write', key: 'x', value: process };
    return [
      { ...write, time: process * 2e9, type: 'invoke', node: 'n1' },
      { ...write, time: process * 2e9 + ms * 1e6, type },
    ];
  }).flat();
}

test('with basic evidence a short run passes and says what it lacks, but not if nothing succeeded', async () => {
  const requires = { ...plan.requires, evidence: 'basic' } as const;
  expect((await judged(tenWrites())).verdict).toBe('undecided');
  expect(await judged(tenWrites(), { requires })).toMatchObject({
    verdict: 'pass',
    sentence: expect.stringContaining('The evidence is weak: ') as string,
  });
  const refused = tenWrites(...Array.from({ length: 10 }, () => ['fail', 1] as const));
  expect((await judged(refused, { requires })).verdict).toBe('undecided');
});

test('operations that fail, have no response or a late one count against the availability', async () => {
  const verdictOf = (availability: number, events: readonly UnnumberedEvent[]) =>
    judged(events, { requires: { ...plan.requires, evidence: 'basic', availability } });
  expect((await verdictOf(1, tenWrites(['ok', 1000]))).verdict).toBe('pass');
  const events = tenWrites(['fail', 1], ['info', 1000], ['ok', 1001]);
  expect((await verdictOf(0.7, events)).verdict).toBe('pass');
  expect(await verdictOf(0.71, events)).toMatchObject({
    verdict: 'violation',
    sentence: expect.stringMatching(
      /^Too few operations succeeded: availability was 70 %, but 71 % is required: 3 of 10 /,
    ) as string,
  });
});
