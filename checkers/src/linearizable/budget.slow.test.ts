import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../checker.ts';
import { registerHistory } from '../testing/register-history.ts';
import { casRegister, queue, type QueueOps } from './models/index.ts';
import type { History, HistoryEvent } from '../history.ts';
import type { Model } from '../model.ts';
import { select } from '../history/table.ts';
import { tabulate } from '../history/tabulate.ts';
import { onFixedSeed, runs, unlimited } from './testing/reference-comparison.ts';
import { linearizable } from './linearizable.ts';

/** Creates a clock that advances only when the test calls `tick`. */
function clock(): { now: () => number; tick: (ms: number) => void } {
  let time = 0;
  return { now: () => time, tick: (ms) => void (time += ms) };
}

/**
 * Returns a queue model and a history of 15 concurrent enqueues that can happen in any order. Each step of the model
 * takes `ms` milliseconds. The model is not declared as a container, so the checker must use its general search instead
 * of its fast algorithm for queues.
 */
function concurrentEnqueues(
  ms: number,
  tick: (ms: number) => void,
): { model: Model<QueueOps, readonly string[]>; history: History<QueueOps> } {
  const { container: _container, ...rest } = queue;
  const model: Model<QueueOps, readonly string[]> = {
    ...rest,
    step: (state, op) => {
      tick(ms);
      return queue.step(state, op);
    },
  };
  const events: HistoryEvent<QueueOps>[] = [];
  const clients = Array.from({ length: 15 }, (_value, process) => process);
  for (const process of clients)
    events.push({ index: process, time: 0, process, type: 'invoke', f: 'enqueue', value: process });
  for (const process of clients)
    events.push({ index: 15 + process, time: 0, process, type: 'ok', f: 'enqueue' });
  events.push({ index: 30, time: 0, process: 0, type: 'invoke', f: 'dequeue' });
  events.push({ index: 31, time: 0, process: 0, type: 'ok', f: 'dequeue', value: 'never enqueued' });
  return { model, history: tabulate(events).history };
}

test.each([0.001, 0.1, 10])('a search stops within 100 ms of its deadline with steps of %d ms', (ms) => {
  const { now, tick } = clock();
  const { model, history } = concurrentEnqueues(ms, tick);
  const verdict = linearizable(model).check(history, { deadline: 200, now, memoryBytes: 1e12 }) as Verdict;
  expect(verdict).toMatchObject({ valid: 'unknown', reason: expect.stringContaining('out of time') });
  expect(now()).toBeLessThan(300);
});

test('a search with little memory gives up, and reports its progress and what to try', () => {
  const { history } = registerHistory({
    operations: 2000,
    clients: 20,
    cas: true,
    values: 4,
    seed: 1,
    crashed: 0.02,
  });
  const verdict = linearizable(casRegister).check(history, {
    deadline: Infinity,
    now: () => 0,
    memoryBytes: 300_000,
  }) as Verdict;
  expect(verdict).toMatchObject({ valid: 'unknown', anomalies: [], facts: { 'keys undecided': 1 } });
  expect(verdict.reason).toMatch(
    /^out of memory: the search is using \d+ kB on key 0 after \d+ of 2000 operations and \d+ configurations, with up to \d+ operations in progress at once and \d+ with an unknown outcome\. Proven so far: the history on key 0 is linearizable up to this point\. Try more time or memory/,
  );
});

test('an unknown verdict reports the keys that are proved linearizable', () => {
  const { history } = registerHistory({
    operations: 4000,
    clients: 20,
    keys: 20,
    zipf: 2,
    cas: true,
    values: 4,
    seed: 1,
    crashed: 0.05,
  });
  const verdict = linearizable(casRegister).check(history, {
    deadline: Infinity,
    now: () => 0,
    memoryBytes: 500_000,
  }) as Verdict;
  expect(verdict.valid).toBe('unknown');
  expect(verdict.reason).toMatch(
    /Proven so far: [1-9]\d* of 20 keys are linearizable, and the history on key \d+ is linearizable up to this point\./,
  );
});

test('a violation is reported without minimising it if time runs out, by operations that are illegal on their own', () => {
  // Replacing `step` with a copy keeps the checker from recognizing the built-in model, so it uses the general search.
  const model = { ...casRegister, step: casRegister.step.bind(undefined) };
  const { history } = registerHistory({ operations: 2000, clients: 3, stale: 1, seed: 3 });
  let isOver = false;
  // The deadline passes as soon as the search has finished.
  const now = (): number => (isOver ? 100_001 : 0);
  const verdict = linearizable(model).check(history, {
    deadline: 100_000,
    progress: () => (isOver = true),
    now,
    memoryBytes: 2 ** 31,
  }) as Verdict;
  expect(verdict.valid).toBe(false);
  const [anomaly] = verdict.anomalies;
  expect(anomaly).toMatchObject({
    kind: 'not linearizable',
    key: 0,
    explanation: expect.stringContaining('Time ran out before the counterexample could be minimized'),
  });
  const operations = anomaly?.operations ?? [];
  expect(operations.length).toBeGreaterThan(64);
  const part = select(history, operations);
  expect((linearizable(casRegister).check(part, unlimited()) as Verdict).valid).toBe(false);
});

test('registers that need too much memory together are decided in parts, with the same result', async () => {
  const loads = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 600, max: 1000 }),
    clients: fc.integer({ min: 1, max: 5 }),
    keys: fc.integer({ min: 3, max: 9 }),
    behind: fc.constantFrom(0, 1),
    reads: fc.constantFrom(0.01, 0.5),
  });
  const seen = new Set<unknown>();
  await fc.assert(
    fc.property(loads, (load) => {
      const { history } = registerHistory(load);
      const longest = Math.max(...[...history.byKey().values()].map(({ length }) => length));
      const check = (memoryBytes: number): Pick<Verdict, 'valid' | 'anomalies' | 'proof'> => {
        const context = { ...unlimited(), memoryBytes };
        const verdict = linearizable(casRegister, { proof: true }).check(history, context) as Verdict;
        return {
          valid: verdict.valid,
          anomalies: verdict.anomalies,
          ...(verdict.proof && { proof: verdict.proof }),
        };
      };
      const expected = check(1e9);
      // Checking a key takes 100 bytes of memory per operation.
      expect(check(100 * longest)).toEqual(expected);
      seen.add(expected.valid);
    }),
    { numRuns: runs(40) },
  );
  onFixedSeed(() => {
    expect(seen).toEqual(new Set([true, false]));
  });
});
