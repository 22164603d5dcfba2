/** Compares the check of a history in parts with the check of the whole history, which is the oracle. */
import { appendFileSync, mkdtempDisposableSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { printEvent, readJsonl, type HistoryEvent, type ModelName, type Verdict } from 'knossos-js';
import { FAIL } from 'knossos-js/results';
import { expect, test } from 'vitest';
import { registerHistory } from '../../checkers/src/testing/register-history.ts';
import { simulatedTransactions } from '../../checkers/src/testing/transaction-history.ts';
import { onFixedSeed } from '../../checkers/src/linearizable/testing/reference-comparison.ts';
import listAppend from '../../workloads/list-append.ts';
import register from '../../workloads/register.ts';
import rwRegister from '../../workloads/rw-register.ts';
import { prepare } from '../plan/prepare.ts';
import type { Annotation } from '../record/annotations.ts';
import { readOperations, scanHistory, type LongHistory } from '../record/long/long-history.ts';
import type { Division } from '../record/long/parts.ts';
import { writeResult } from '../record/result-file.ts';
import { reportPage } from '../report/page.ts';
import { readRun } from '../report/run-files.ts';
import { errors } from '../report/sections/errors.ts';
import { runTest } from '../run/run-test.ts';
import type { AnyWorkload } from '../workload.ts';
import { unavailableIn } from './availability.ts';
import { checkPart } from './check-part.ts';
import { check, type Subject } from './check.ts';
import { checkInParts } from './in-parts.ts';
import { judge } from './judge.ts';
import { readHistory } from './read-history.ts';

type Event = Omit<HistoryEvent, 'time'>;

const temporary = () => mkdtempDisposableSync(join(tmpdir(), 'labrys-parts-'));
const limits = { ms: 60_000, memoryBytes: 2 ** 28 };

/** Returns whether the verdict is unknown because some part, which is tiny in these tests, had no read to judge. */
const hasEmptyPart = ({ valid, reason = '' }: Verdict): boolean =>
  valid === 'unknown' && /^no (read|successful transaction)|^every read overlapped/.test(reason);

/** Checks the events as a whole and in parts. */
async function bothWays(
  events: readonly Event[],
  workload: object,
  model: ModelName,
  division: Division,
  { annotations = [], failingPart = -1 }: { annotations?: readonly Annotation[]; failingPart?: number } = {},
) {
  using folder = temporary();
  const path = join(folder.path, 'history.jsonl');
  const lines = events
    .toSorted((a, b) => a.index - b.index)
    .map(({ index, ...event }) => `${printEvent({ index, time: 1000 * index, ...event })}\n`);
  writeFileSync(path, lines.join(''));
  const { defaults: options } = workload as AnyWorkload;
  const subject: Subject = { workload: workload as AnyWorkload, options, models: [model], nodes: ['n1'] };
  const read = readHistory(folder.path);
  const { verdict: whole } = await check(subject, 0, read, { ...limits, deadline: Date.now() + limits.ms });
  const long = (await scanHistory(path, { division, deadlineMs: 1000 })).long as LongHistory;
  const plan = { nodes: ['n1', 'n2'], clients: 4, requires: { okOperations: 1, faultsConfirmed: false } };
  const { checks, exact } = await checkInParts(long, [model], async (part, seen) =>
    part === long.parts[failingPart]
      ? { failed: 'it broke', hasThrown: true }
      : {
          answer: await checkPart(subject, { path, part, annotations, plan, seen, ...limits }),
        },
  );
  const inParts = checks[0]?.verdict as Verdict;
  return {
    whole,
    inParts,
    seen: exact.seen,
    isolated: exact.isolated,
    parts: long.parts.length,
    history: read.history,
  };
}

test('registers get the same verdict in parts as in one piece, and other models get no false violation', async () => {
  const load = fc.record({
    seed: fc.nat(),
    keys: fc.integer({ min: 1, max: 30 }),
    zipf: fc.constantFrom(0, 1.5),
    values: fc.constantFrom(undefined, 3),
    cas: fc.boolean(),
    crashed: fc.constantFrom(0, 0.1),
    behind: fc.constantFrom(0, 0, 1),
    stale: fc.constantFrom(0, 1),
  });
  const ofEachKey: ModelName[] = ['linearizable', 'strongly-regular', 'regular', 'safe', 'staleness'];
  const models = fc.constantFrom<ModelName>('linearizable', ...ofEachKey, 'causal', 'monotonic-reads');
  const outcomes = new Set<unknown>();
  await fc.assert(
    fc.property(load, models, fc.integer({ min: 3, max: 40 }), async (shape, model, operations) => {
      const events = [...registerHistory({ ...shape, operations: 100, clients: 4 }).history].flatMap(
        ({ process, f, key: number, input, output, outcome, call, return: end }): Event[] => {
          const key = `x${number}`;
          const invoke = { index: call, process, type: 'invoke', f, key, value: input } as const;
          return outcome === 'info'
            ? [invoke]
            : [invoke, { index: end, process, type: outcome, f, key, value: output }];
        },
      );
      const isExact = ofEachKey.includes(model);
      const division = { operations, overlap: isExact ? 0 : 2 };
      const { whole, inParts, parts, history } = await bothWays(events, register, model, division);
      if (whole.valid !== 'unknown' && (isExact || whole.valid) && !hasEmptyPart(inParts))
        expect(inParts.valid).toBe(whole.valid);
      if (model === 'staleness' && inParts.valid === true) expect(inParts.facts['k']).toBe(whole.facts['k']);
      // The anomalies refer to the operations of the whole history.
      for (const { key, operations: ids } of isExact ? inParts.anomalies : [])
        for (const id of ids) expect(history.operation(id).key).toBe(key);
      if (parts > 2) outcomes.add(inParts.valid);
    }),
  );
  onFixedSeed(() => expect([...outcomes]).toEqual(expect.arrayContaining([true, false])));
});

test('transactions get no false violation in parts, and the same verdict if the overlap covers all keys', async () => {
  const load = fc.record({
    seed: fc.nat(),
    kind: fc.constantFrom('append', 'register'),
    isolation: fc.constantFrom('serializable', 'snapshot', 'read committed', 'dirty'),
    crashed: fc.constantFrom(0, 0.1),
    failed: fc.constantFrom(0, 0.1),
  });
  const models = fc.constantFrom<ModelName>(
    'strict-serializable',
    'serializable',
    'snapshot-isolation',
    'read-committed',
    'causal',
  );
  const divisions = fc
    .constantFrom([10, 3], [20, 1], [30, 30])
    .map(([operations, overlap]) => ({ operations, overlap }));
  const outcomes = new Set<unknown>();
  await fc.assert(
    fc.property(load, models, divisions, async (shape, model, division) => {
      const rows = simulatedTransactions({
        ...shape,
        transactions: 60,
        clients: 4,
        keys: 3,
        writesPerKey: 4,
      });
      const events = rows.flatMap(({ p: process, t: type, i, e, ops }): Event[] => {
        const value = ops.map(([f, key, found]) => [f === 'a' ? 'append' : f, key, found]);
        const input = value.map(([f, key, found]) => [f, key, f === 'r' ? null : found]);
        const invoke = { index: i, process, type: 'invoke', f: 'txn', value: input } as const;
        return e === null
          ? [invoke]
          : [invoke, { index: e, process, type, f: 'txn', ...(type === 'ok' && { value }) }];
      });
      const workload = shape.kind === 'append' ? listAppend : rwRegister;
      const { whole, inParts, parts } = await bothWays(events, workload, model, division);
      if (
        (whole.valid === true && !hasEmptyPart(inParts)) ||
        (whole.valid === false && division.overlap === 30)
      )
        expect(inParts.valid).toBe(whole.valid);
      if (parts > 2) outcomes.add(inParts.valid);
    }),
  );
  onFixedSeed(() => expect([...outcomes]).toEqual(expect.arrayContaining([true, false])));
});

test('a part that merely had no read does not hide a later answer that cannot be interpreted', async () => {
  const events = Array.from({ length: 60 }, (_, i): Event[] => {
    const operation = { process: 0, f: i === 59 ? 'read' : 'write', key: `x${Math.floor(i / 2)}` };
    return [
      { ...operation, index: 2 * i, type: 'invoke', value: i === 59 ? null : i },
      { ...operation, index: 2 * i + 1, type: 'ok', value: i === 59 ? { row: 58 } : null },
    ];
  }).flat();
  const { inParts, parts } = await bothWays(events, register, 'regular', { operations: 10, overlap: 0 });
  expect(parts).toBeGreaterThan(2);
  expect(inParts).toMatchObject({ valid: 'unknown', reasonKind: 'malformed operation', isSuspicious: true });
});

test('a violation does not hide that the check of another part has failed', async () => {
  const events = serially(Array.from({ length: 40 }, (_, i) => ['n1', 'r', `x${i}`, [i]] as const));
  const { inParts } = await bothWays(
    events,
    listAppend,
    'serializable',
    { operations: 10, overlap: 1 },
    { failingPart: 1 },
  );
  expect(inParts).toMatchObject({
    valid: false,
    isSuspicious: true,
    reason: expect.stringContaining('it broke'),
  });
});

test.each([0, 5])(
  'the writes of isolated nodes are counted exactly if parts overlap by %i',
  async (overlap) => {
    const nodes = ['n1', 'n1', 'n1', 'n2', 'n2', 'n3', 'n3', 'n3', 'n2', 'n2'];
    const events = serially(
      nodes.flatMap((node, i) =>
        Array.from({ length: 4 }, (_, j) => [node, 'append', `x${i}-${j}`, 1] as const),
      ),
    );
    const cuts = ['n1 n2', 'n2 n1', 'n3 n1', 'n3 n2'];
    const details = {
      fault: 'partition',
      since: -2,
      evidence: { outcome: 'confirmed', how: 'by a probe' },
      cuts,
    } as const;
    const annotations: Annotation[] = [
      { index: 0, time: -1, type: 'mark', name: 'fault', what: 'partition', details },
      {
        index: 1,
        time: 1e9,
        type: 'mark',
        name: 'heal',
        what: 'partition',
        ends: 0,
        details: { fault: 'partition', since: 1e9 },
      },
      { index: 2, time: 2e9, type: 'mark', name: 'phase', what: 'end', details: { usedOthersSince: {} } },
    ];
    const { isolated, parts } = await bothWays(
      events,
      listAppend,
      'serializable',
      { operations: 20, overlap },
      { annotations },
    );
    expect(parts).toBeGreaterThan(1);
    expect(isolated).toEqual({ node: 'n2', writes: 16 });
  },
);

/** Returns the events of transactions that run one after another. Each has one step, whose result is `found`. */
const serially = (
  steps: readonly (readonly [node: string, f: string, key: string, found: unknown])[],
): Event[] =>
  steps.flatMap(([node, f, key, found], i) => [
    { index: 2 * i, process: 0, node, type: 'invoke', f: 'txn', value: [[f, key, f === 'r' ? null : found]] },
    { index: 2 * i + 1, process: 0, type: 'ok', f: 'txn', value: [[f, key, found]] },
  ]);

test.each([
  [[], false],
  [[1e9], true],
])('a part in which an event could not occur does not stand for the others: %j', async (found, isSeen) => {
  const events = serially([
    ...Array.from({ length: 40 }, (_, i) => ['n1', 'append', `x${i}`, i] as const),
    ['n1', 'append', 'x1000000000', 1e9],
    ['n2', 'r', 'x1000000000', found],
  ]);
  // The read begins a minute after the write, which is longer than a replica may lag.
  const late = events.map((event, i) =>
    i < events.length - 2 ? event : { ...event, index: event.index + 6e7 },
  );
  const { seen, parts } = await bothWays(late, listAppend, 'serializable', { operations: 10, overlap: 1 });
  expect(parts).toBeGreaterThan(2);
  expect(seen).toMatchObject({
    'the last write reached every node that responds': isSeen,
    'a node returned data that was written at another node': isSeen,
  });
});

const FAULTS = { runtime: 'sim', time: 15_000, nemesis: 'partition,kill', seed: 1 } as const;

test.each([
  ['pass', {}],
  ['pass', { workload: 'list-append' }],
  ['violation', { bug: 'ack-before-commit' }],
])('a run with faults has the same %s, evidence and counts in parts: %o', async (verdict, options) => {
  using results = temporary();
  const prepared = await prepare('raft', { ...FAULTS, ...options });
  const run = await runTest(prepared, { results: results.path, needsMap: false });
  const [{ result: whole, history }, folder] = [run, run.folder as string];
  const division = { operations: 600, overlap: 'workload' in options ? 150 : 0 };
  const path = join(folder, 'history.jsonl');
  const read = await scanHistory(path, { division, deadlineMs: run.plan.deadlineMs, bytesPerSample: 5000 });
  const result = await judge(prepared, read, { folder });

  expect(read.history.length).toBeLessThan(0.9 * history.length);
  expect(result.metrics.parts?.count).toBeGreaterThan(2);
  expect([result.verdict, whole.verdict]).toEqual([verdict, verdict]);
  const isExact = ({ what }: { what: string }): boolean => !/overlapping|slowdown/.test(what);
  expect(result.evidence.filter(isExact)).toEqual(whole.evidence.filter(isExact));
  expect(result.evidence.map(({ enough }) => enough)).toEqual(whole.evidence.map(({ enough }) => enough));
  const { operations, ok, failed, unknown, seconds, latencyMs, overlappedFaults } = whole.metrics;
  expect(result.metrics).toMatchObject({
    operations,
    ok,
    failed,
    unknown,
    seconds,
    latencyMs: { max: latencyMs.max },
  });
  expect(read.history.outcome.filter((one) => one === FAIL).length).toBeLessThan(0.8 * failed);
  expect(errors(read.history)).toEqual(errors(history));
  expect(whole.explained).toBeDefined();
  expect(result.explained).toEqual(whole.explained);
  expect(unavailableIn(read.history, run.plan.deadlineMs)).toEqual(
    unavailableIn(history, run.plan.deadlineMs),
  );
  expect(result.metrics.overlappedFaults / overlappedFaults).toBeCloseTo(1, 1);
  expect(result.metrics.latencyMs.p50 / latencyMs.p50).toBeCloseTo(1, 0);
  expect(result.sentence.includes('can hide a violation')).toBe(division.overlap > 0);
  for (const { id, process, call } of result.counterexample?.operations ?? [])
    expect(history.operation(id)).toMatchObject({ process, callTime: Math.round(call * 1e9) });

  writeResult(folder, result);
  const files = await readRun(folder);
  expect(files.long?.length).toBe(operations);
  expect(reportPage(files)).toContain(`${operations.toLocaleString('en')} operations: `);

  const ranges = fc.uniqueArray(fc.nat(history.length), { minLength: 2, maxLength: 12 }).map((numbers) => {
    const sorted = numbers.toSorted((a, b) => a - b);
    return sorted.flatMap((end, i) => (i % 2 === 1 ? [[sorted[i - 1] as number, end] as const] : []));
  });
  await fc.assert(
    fc.property(ranges, (wanted) => {
      const some = readOperations(read.long as LongHistory, wanted);
      const ids = wanted.flatMap(([first, end]) => Array.from({ length: end - first }, (_, i) => first + i));
      const withIds = [...some].map((operation, row) => ({ ...operation, id: some.origin?.[row] }));
      expect(JSON.stringify(withIds)).toBe(JSON.stringify(ids.map((id) => history.operation(id))));
    }),
    { numRuns: 5 },
  );

  // Labrys was killed in the middle of a line.
  truncateSync(path, readFileSync(path).indexOf('"what":"final"'));
  const torn = await scanHistory(path, { division, deadlineMs: run.plan.deadlineMs });
  expect(torn.torn).toEqual(readJsonl(readFileSync(path)).torn);
  const { verdict: ofTorn } = await judge(prepared, torn, { needsMap: false });
  expect(ofTorn).toBe(verdict === 'pass' ? 'undecided' : 'violation');
  appendFileSync(path, '\n');
  await expect(scanHistory(path, { deadlineMs: 1 })).rejects.toThrow('is not an event');
});
