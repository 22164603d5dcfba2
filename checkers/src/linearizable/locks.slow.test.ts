import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import { lockHistory } from '../testing/lock-history.ts';
import type { History, HistoryEvent, Operation, Operations } from '../history.ts';
import { FAIL } from '../history/outcome-codes.ts';
import type { KnownModel } from '../model.ts';
import { lock, mutex } from './models/index.ts';
import { tabulate } from '../history/tabulate.ts';
import { linearizable } from './linearizable.ts';
import { linearize } from './reference.ts';
import { compareWithReference, onFixedSeed, runs, unlimited } from './testing/reference-comparison.ts';
import { verify } from './verify/verify.ts';

type Lock = KnownModel<Operations, unknown>;
// The two models have different operation types. The cast lets the tests treat both alike.
const locks = [lock, mutex].map((model) => [model.name, model as unknown as Lock] as const);

/**
 * Generates random operations by a few clients on a lock. Some clients act without holding the lock, and some results
 * are wrong.
 */
const actions = fc.record({
  tokens: fc.boolean(),
  turns: fc.array(
    fc.record({
      process: fc.nat(3),
      unexpectedDraw: fc.nat(9),
      wrongDraw: fc.nat(19),
      answer: fc.constantFrom(true, false, 1, 2, 3),
      outcome: fc.constantFrom('ok', 'ok', 'ok', 'ok', 'ok', 'ok', 'fail', 'info', 'info that happened'),
    }),
    { maxLength: 10 },
  ),
  order: fc.array(fc.nat(1e6), { minLength: 40, maxLength: 40 }),
  continuesAfterInfo: fc.nat(9).map((n) => n === 0),
});

type Actions = typeof actions extends fc.Arbitrary<infer T> ? T : never;

function simulated({ tokens, turns, order, continuesAfterInfo }: Actions, owned: boolean): History {
  const queues = [0, 1, 2, 3].map((client) => ({
    client,
    process: client,
    holds: false,
    stage: 0,
    f: 'acquire',
    answer: undefined as unknown,
    turns: turns.filter(({ process }) => process === client),
  }));
  const events: HistoryEvent[] = [];
  let holder: number | undefined;
  let token = 0;
  for (let draw = 0; queues.some((state) => state.turns.length > 0); draw++) {
    const busy = queues.filter((state) => state.turns.length > 0);
    const state = busy[order[draw % order.length] % busy.length];
    const { unexpectedDraw, wrongDraw, answer, outcome } = state.turns[0];
    const common = { index: events.length, time: 0, process: state.process };
    if (state.stage++ === 0) {
      state.f = state.holds === unexpectedDraw > 1 ? 'release' : 'acquire';
      state.answer = undefined;
      events.push({ ...common, type: 'invoke', f: state.f });
    } else if (state.stage === 2) {
      if (outcome === 'fail' || outcome === 'info') continue;
      const works =
        state.f === 'acquire'
          ? holder === undefined
          : owned
            ? holder === state.process
            : holder !== undefined;
      state.answer = works && state.f === 'acquire' && owned && tokens ? ++token : works;
      if (!works) continue;
      holder = state.f === 'acquire' ? state.process : undefined;
      state.holds = state.f === 'acquire';
    } else {
      const type = outcome === 'info that happened' ? 'info' : outcome;
      const reported = wrongDraw === 0 ? answer : state.answer;
      events.push({ ...common, type, f: state.f, ...(type === 'ok' && { value: reported }) });
      state.stage = 0;
      state.turns.shift();
      if (type === 'info' && !continuesAfterInfo) {
        state.process += 4;
        state.holds = false;
      }
    }
  }
  return tabulate(events).history;
}

/**
 * A history in which two clients acquire the lock. Its verdict depends on which client performs the last operation, a
 * release.
 */
const releasedByAnother: Actions = {
  tokens: false,
  turns: [
    { process: 2, unexpectedDraw: 2, wrongDraw: 0, answer: true, outcome: 'ok' },
    { process: 0, unexpectedDraw: 0, wrongDraw: 1, answer: true, outcome: 'ok' },
    { process: 2, unexpectedDraw: 2, wrongDraw: 0, answer: false, outcome: 'ok' },
  ],
  order: [882_697, 51_217, 335_027, ...Array.from({ length: 37 }, () => 0)],
  continuesAfterInfo: true,
};

test.each(locks)(
  'the checker agrees with brute force on a %s, with crashes and rejections',
  async (name, model) => {
    const found = { true: 0, false: 0 };
    await fc.assert(
      fc.property(actions, (random) => {
        const history = simulated(random, name === 'lock');
        fc.pre(history.length > 0);
        const { valid } = compareWithReference(history, model);
        found[String(valid) as 'true']++;
      }),
      { numRuns: runs(6000), examples: [[releasedByAnother]] },
    );
    onFixedSeed(() => {
      // Both legal and illegal histories must be common. For a mutex, only about 355 ± 20 of 6000 generated histories are
      // illegal.
      expect(Math.min(found.true, found.false)).toBeGreaterThan(runs(200));
    });
  },
);

test('the closure of a lock selects a legal part of a legal history, even if a process continues after a crash', async () => {
  await fc.assert(
    fc.property(actions, fc.array(fc.boolean(), { minLength: 10, maxLength: 10 }), (random, choice) => {
      const all = [...simulated(random, true)];
      fc.pre(linearize(lock as unknown as Lock, all) !== false);
      const closure = (lock as unknown as Lock).closure?.(all);
      const part = closure?.(all.filter((_op, i) => choice[i])) ?? [];
      expect(linearize(lock as unknown as Lock, part)).not.toBe(false);
      expect(closure?.(part)).toHaveLength(part.length);
    }),
    { numRuns: runs(3000) },
  );
});

const loads = fc.record({
  seed: fc.nat(),
  operations: fc.integer({ min: 1, max: 500 }),
  clients: fc.integer({ min: 1, max: 10 }),
});

test.each(locks)('histories of a correct %s are valid, with a correct proof', async (name, model) => {
  await fc.assert(
    fc.property(loads, fc.constantFrom(0, 0.02), (load, crashed) => {
      const history: History = lockHistory({ ...load, crashed, owned: name === 'lock' });
      const verdict = judge(history, model);
      expect(verdict.valid).toBe(true);
      expect(verify(verdict, history, model)).toBeUndefined();
    }),
    { numRuns: runs(150) },
  );
});

test('a token granted twice and a lock granted twice are detected and shown', async () => {
  const model = lock as unknown as Lock;
  await fc.assert(
    fc.property(fc.nat(), fc.nat(), fc.boolean(), (seed, pick, token) => {
      const history: History = lockHistory({ seed, operations: 200, clients: 3, owned: true });
      // We sort the acquires by token, which gives the order in which the lock was granted.
      const holds = [...history]
        .filter(({ f, output }) => f === 'acquire' && typeof output === 'number')
        .toSorted((a, b) => (a.output as number) - (b.output as number));
      const release = [...history].filter(({ f, output }) => f === 'release' && output === true);
      const [first, second] = holds.slice(pick % (holds.length - 1)) as [Operation, Operation];
      const freed = release.find(({ process, call }) => process === first.process && call > first.return);
      fc.pre(freed !== undefined);
      if (token) history.output[second.id] = first.output as number;
      // With the release marked as failed, the next client acquires a lock that was never released.
      else history.outcome[freed.id] = FAIL;
      const verdict = judge(history, model);
      expect(verdict.valid).toBe(false);
      expect(verify(verdict, history, model)).toBeUndefined();
      expect(verdict.anomalies[0]?.operations).toContain(token ? second.id : first.id);
    }),
    { numRuns: runs(100) },
  );
});

function judge(history: History, model: Lock): Verdict {
  return linearizable(model, { proof: true }).check(history, unlimited()) as Verdict;
}

test('the counterexample of a rejected acquire contains the operations that could have held the lock', () => {
  const common = { time: 0, f: 'acquire' } as const;
  const { history } = tabulate([
    { ...common, index: 0, process: 0, type: 'invoke' },
    { ...common, index: 1, process: 0, type: 'info' },
    { ...common, index: 2, process: 1, type: 'invoke' },
    { ...common, index: 3, process: 1, type: 'ok', value: false },
    { ...common, index: 4, process: 2, type: 'invoke' },
    { ...common, index: 5, process: 2, type: 'ok', value: 1 },
  ]);
  const verdict = linearizable(lock).check(history as never, unlimited()) as Verdict;
  expect(verdict.anomalies[0]?.operations).toEqual([0, 1, 2]);
  expect(verify(verdict, history as never, lock)).toBeUndefined();
});

test.each([
  ['numbers', (token: number) => token],
  ['lists', (token: number) => [token, 'lease']],
  ['maps', (token: number) => ({ client: 'a', fence: token })],
])('fencing tokens in %s must grow', (_, output) => {
  const holds = (tokens: readonly number[]): History =>
    tabulate(
      tokens.flatMap((token, i) =>
        [
          { type: 'invoke' as const, f: 'acquire' },
          { type: 'ok' as const, f: 'acquire', value: output(token) },
          { type: 'invoke' as const, f: 'release' },
          { type: 'ok' as const, f: 'release' },
        ].map((event, n) => ({ ...event, index: 4 * i + n, time: 4 * i + n, process: i })),
      ),
    ).history;
  const valid = (history: History): unknown =>
    (linearizable(lock).check(history as never, unlimited()) as Verdict).valid;
  expect(valid(holds([1, 2, 5]))).toBe(true);
  expect(valid(holds([2, 1]))).toBe(false);
});
