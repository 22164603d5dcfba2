import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import { registerHistory, type RegisterLoad } from '../testing/register-history.ts';
import type { History, HistoryEvent } from '../history.ts';
import { OK } from '../history/outcome-codes.ts';
import { casRegister, type CasRegisterOps } from './models/index.ts';
import { tabulate } from '../history/tabulate.ts';
import { Budget } from '../tools/budget.ts';
import { linearizable } from './linearizable.ts';
import { linearize } from './reference.ts';
import { lazySearch } from './register/lazy-search.ts';
import { registerSteps } from './register/steps.ts';
import { UNDECIDED, LINEARIZABLE, zones } from './register/zones.ts';
import { search } from './search.ts';
import { onFixedSeed, runs, unlimited } from './testing/reference-comparison.ts';
import { verify } from './verify/verify.ts';

type Recorded = History<CasRegisterOps>;

function judge(history: Recorded): Verdict {
  return linearizable(casRegister, { proof: true }).check(history, unlimited()) as Verdict;
}

function answerFor(history: Recorded): unknown {
  return (linearizable(casRegister, { explained: 0 }).check(history, unlimited()) as Verdict).valid;
}

/** The register operations from which these tests build histories. Each entry includes the operation's outcome. */
const OPERATIONS = [
  { f: 'write', input: 1, type: 'ok' },
  { f: 'write', input: 2, type: 'ok' },
  { f: 'write', input: 1, type: 'info' },
  { f: 'read', type: 'ok', output: null },
  { f: 'read', type: 'ok', output: 1 },
  { f: 'read', type: 'ok', output: 2 },
  { f: 'cas', input: [1, 2], type: 'ok', output: true },
  { f: 'cas', input: [1, 2], type: 'ok', output: false },
  { f: 'cas', input: [1, 2], type: 'info' },
  { f: 'cas', input: [null, 1], type: 'ok', output: false },
] as const;

/** Returns all interleavings of n invocations and their returns, as lists of operation numbers. */
function interleavings(n: number): number[][] {
  let answersOf: number[][] = [[]];
  for (let position = 0; position < 2 * n; position++)
    answersOf = answersOf.flatMap((begun) => {
      const invoked = new Set(begun);
      const open = [...invoked].filter((op) => begun.indexOf(op) === begun.lastIndexOf(op));
      return [...open, ...(invoked.size < n ? [invoked.size] : [])].map((op) => [...begun, op]);
    });
  return answersOf;
}

test('every algorithm agrees with brute force on every history of three operations', () => {
  const orders = interleavings(3);
  expect(orders).toHaveLength(15);
  let legalCount = 0;
  let compared = 0;
  const disagreements: unknown[] = [];
  for (const order of orders)
    for (let choice = 0; choice < OPERATIONS.length ** 3; choice++) {
      const operations = [choice % 10, Math.floor(choice / 10) % 10, Math.floor(choice / 100)].map(
        (i) => OPERATIONS[i],
      );
      const invoked = new Set<number>();
      const events = order.map((op, index): HistoryEvent => {
        const { f, type, ...values } = operations[op];
        const common = { index, time: index, process: op, f };
        if (invoked.has(op))
          return { ...common, type, value: 'output' in values ? values.output : undefined };
        invoked.add(op);
        return { ...common, type: 'invoke', value: 'input' in values ? values.input : undefined };
      });
      const { history } = tabulate<CasRegisterOps>(events as HistoryEvent<CasRegisterOps>[]);
      const expected = linearize(casRegister, [...history]) !== false;
      const answers = answersOf(history);
      if (answers.some((answer) => answer !== expected)) disagreements.push({ events, answers, expected });
      if (expected) legalCount++;
      compared += answers.length;
    }
  expect(disagreements).toEqual([]);
  expect(legalCount).toBeGreaterThan(1000);
  expect(compared).toBeGreaterThan(3 * 15_000);
});

/**
 * Checks the history of a single register with each linearizability algorithm, and returns their verdicts. The zone
 * algorithm is skipped if it does not apply to this history.
 */
function answersOf(history: Recorded): boolean[] {
  const steps = registerSteps(history as never, casRegister.register as never, null);
  const byZones = zones(steps).answers[history.keys.length];
  return [
    lazySearch(steps, new Budget(unlimited())).valid === true,
    lazySearch(steps, new Budget(unlimited()), 1).valid === true,
    search(history, casRegister, new Budget(unlimited())).valid === true,
    ...(byZones === UNDECIDED ? [] : [byZones === LINEARIZABLE]),
  ];
}

const loads: fc.Arbitrary<RegisterLoad> = fc.record(
  {
    seed: fc.nat(),
    operations: fc.integer({ min: 1, max: 80 }),
    clients: fc.integer({ min: 1, max: 7 }),
    values: fc.integer({ min: 1, max: 4 }),
    cas: fc.boolean(),
    crashed: fc.constantFrom(0, 0.05, 0.2),
  },
  { requiredKeys: ['seed', 'operations', 'clients'] },
);

/** Generates correct histories, and then changes the results of up to three reads. */
const changedHistories = fc
  .tuple(loads, fc.array(fc.tuple(fc.nat(), fc.nat()), { maxLength: 3 }))
  .map(([load, changes]) => {
    const { history } = registerHistory(load);
    const reads = Array.from(history.f.keys()).filter(
      (row) => history.names[history.f[row]] === 'read' && history.outcome[row] === OK,
    );
    for (const [at, value] of changes)
      if (reads.length > 0)
        history.output[reads[at % reads.length]] = 1 + (value % (load.values ?? load.operations));
    return history;
  });

test('a pending write can be placed before a crashed write that leaves the value unchanged', () => {
  // The write of 1 can take effect only between the two compare-and-sets, and the value 4 must then be written again.
  const { history } = tabulate<CasRegisterOps>(
    [
      [1, 'invoke', 'write', 4],
      [5, 'invoke', 'write', 3],
      [5, 'ok', 'write'],
      [5, 'invoke', 'cas', [3, 4]],
      [5, 'ok', 'cas', true],
      [5, 'invoke', 'cas', [4, 2]],
      [3, 'invoke', 'write', 1],
      [5, 'ok', 'cas', true],
      [3, 'ok', 'write'],
      [0, 'invoke', 'read'],
      [0, 'ok', 'read', 2],
    ].map(
      ([process, type, f, value], index) =>
        ({ index, time: 0, process, type, f, value }) as HistoryEvent<CasRegisterOps>,
    ),
  );
  expect(linearize(casRegister, [...history])).not.toBe(false);
  expect(answersOf(history)).toEqual([true, true, true]);
});

test('on longer histories the algorithms agree with each other', async () => {
  const found = { true: 0, false: 0 };
  await fc.assert(
    fc.property(changedHistories, (history) => {
      const answers = answersOf(history);
      expect(new Set(answers).size).toBe(1);
      found[`${answers[0]}`]++;
    }),
    { numRuns: runs(4000) },
  );
  onFixedSeed(() => {
    expect(Math.min(found.true, found.false)).toBeGreaterThan(0);
  });
});

test('histories of a correct register are valid, with a correct proof', async () => {
  await fc.assert(
    fc.property(loads, (load) => {
      const { history } = registerHistory({ ...load, keys: 2 });
      const verdict = judge(history);
      expect(verdict.valid).toBe(true);
      expect(verify(verdict, history)).toBeUndefined();
    }),
    { numRuns: runs(1500) },
  );
});

test('an injected stale read is detected and is part of the counterexample', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.boolean(), (seed, cas) => {
      const { history, injected } = registerHistory({
        seed,
        operations: 400,
        clients: 3,
        cas,
        stale: 1,
        reads: 0.5,
      });
      fc.pre(injected.length > 0);
      const verdict = judge(history);
      expect(verdict.valid).toBe(false);
      expect(verdict.anomalies[0]?.operations).toContain(injected[0]);
      expect(verify(verdict, history)).toBeUndefined();
    }),
    { numRuns: runs(200) },
  );
});

test('verdicts are proved if values repeat, with or without injected stale reads', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.integer({ min: 2, max: 8 }), (seed, values) => {
      const { history } = registerHistory({
        seed,
        operations: 300,
        clients: 4,
        cas: true,
        values,
        stale: 2,
        reads: 0.5,
      });
      expect(verify(judge(history), history)).toBeUndefined();
    }),
    { numRuns: runs(200) },
  );
});

test('the answer does not depend on value names, process ids, times, crashed reads or failed operations', async () => {
  await fc.assert(
    fc.property(changedHistories, fc.integer({ min: 1, max: 1e9 }), (history, by) => {
      const answer = answerFor(history);
      const other = (value: unknown): unknown =>
        Array.isArray(value)
          ? value.map(other)
          : value === null || value === undefined || typeof value === 'boolean'
            ? value
            : `v${JSON.stringify(value)}`;
      expect(
        answerFor(
          rewritten(history, (event) => ({
            ...event,
            ...('value' in event && { value: other(event.value) }),
          })),
        ),
      ).toBe(answer);
      expect(
        answerFor(
          rewritten(history, (event) => ({ ...event, process: event.process + 7, time: event.time + by })),
        ),
      ).toBe(answer);
      const noise = rewritten(history, (event) => event, [
        { f: 'read', type: 'info' },
        { f: 'write', type: 'fail', value: 1 },
        { f: 'cas', type: 'fail', value: [1, 2] },
      ]);
      expect(answerFor(noise)).toBe(answer);
    }),
    { numRuns: runs(250) },
  );
});

test('a valid history stays valid without some of its reads, and with an additional crashed write', async () => {
  await fc.assert(
    fc.property(changedHistories, fc.nat(), (history, seed) => {
      fc.pre(answerFor(history) === true);
      const dropped = tabulate<CasRegisterOps>(
        events(history).filter(({ f, process }) => f !== 'read' || (process + seed) % 2 === 0),
      );
      expect(answerFor(dropped.history)).toBe(true);
      expect(answerFor(rewritten(history, (event) => event, [{ f: 'write', type: 'info', value: 2 }]))).toBe(
        true,
      );
    }),
    { numRuns: runs(250) },
  );
});

function events(history: Recorded): HistoryEvent<CasRegisterOps>[] {
  const found: HistoryEvent<CasRegisterOps>[] = [];
  for (const op of history) {
    const common = { process: op.process, f: op.f, ...(op.key !== undefined && { key: op.key }) };
    found.push({ ...common, index: op.call, time: op.callTime, type: 'invoke', value: op.input });
    if (op.return !== Infinity)
      found.push({ ...common, index: op.return, time: op.returnTime, type: op.outcome, value: op.output });
  }
  return found.toSorted((a, b) => a.index - b.index);
}

/**
 * Applies `change` to each event of a history, and inserts the operations `added`. Each added operation has its own
 * client, and spans the whole history.
 */
function rewritten(
  history: Recorded,
  change: (event: HistoryEvent<CasRegisterOps>) => HistoryEvent<CasRegisterOps>,
  added: readonly { readonly f: string; readonly type: 'info' | 'fail'; readonly value?: unknown }[] = [],
): Recorded {
  const middle = events(history).map(change);
  const key = history.keys[0];
  const common = added.map(({ f }, i) => ({
    f,
    process: 1_000_000 + i,
    time: 0,
    ...(key !== undefined && { key }),
  }));
  const before = common.map((event, i) => ({ ...event, type: 'invoke', value: added[i]?.value }));
  const after = common.map((event, i) => ({ ...event, type: added[i]?.type }));
  const whole = [...before, ...middle, ...after].map((event, index) => ({ ...event, index }));
  return tabulate<CasRegisterOps>(whole as HistoryEvent<CasRegisterOps>[]).history;
}
