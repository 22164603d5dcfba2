import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { History } from '../history.ts';
import { anyHistory } from '../history/table.ts';
import { onFixedSeed, runs } from '../linearizable/testing/reference-comparison.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import { registerHistory } from '../testing/register-history.ts';
import { transactionsOf } from '../transactions/from-history.ts';
import { greedyOrder } from './greedy-order.ts';

/** Executes the operations in the given order, and returns the first problem. It does not use the transactions. */
function problemOf(history: History, order: readonly number[]): string | undefined {
  const operations = [...history];
  const missing = operations.find(({ id, outcome }) => outcome === 'ok' && !order.includes(id));
  if (missing || new Set(order).size < order.length) return 'an operation is missing or repeated';
  const state = new Map<unknown, unknown>();
  const calls = new Map<unknown, number>();
  const latest = new Map<number, number>();
  for (const id of order) {
    const { f, key, input, output, outcome, session, call, return: returned } = operations[id];
    if (outcome === 'fail' || id < (latest.get(session) ?? -1)) return `${id} is out of place`;
    latest.set(session, id);
    const value = state.get(key) ?? null;
    if (f === 'read' && output !== value) return `${id} reads another value`;
    const write = (written: unknown): void => void (state.set(key, written), calls.set(key, call));
    if (f === 'write') write(input);
    if (f !== 'cas') continue;
    const [from, to] = input as readonly unknown[];
    if ((from === value) === (output === false)) return `${id} has another result`;
    if (from !== value && (calls.get(key) ?? -1) > returned) return `${id} is explained by a later write`;
    if (from === value) write(to);
  }
  return undefined;
}

function orderOf(history: History): number[] | undefined {
  const txns = transactionsOf(history);
  const order = greedyOrder(txns);
  return order && Array.from(order, (t) => txns.operation[t]);
}

test('every order that it returns is legal', async () => {
  const loads = fc.record({
    seed: fc.nat(),
    operations: fc.integer({ min: 4, max: 40 }),
    clients: fc.integer({ min: 1, max: 8 }),
    keys: fc.integer({ min: 1, max: 3 }),
    crashed: fc.constantFrom(0, 0.2),
    cas: fc.boolean(),
    behind: fc.nat(2),
  });
  let [found, all] = [0, 0];
  await fc.assert(
    fc.property(loads, (load) => {
      const history = anyHistory(registerHistory(load).history);
      const order = orderOf(history);
      if (load.behind > 0) all++;
      if (load.behind > 0 && order) found++;
      expect(order && problemOf(history, order)).toBeUndefined();
    }),
    { numRuns: runs(1000) },
  );
  onFixedSeed(() => {
    expect(found).toBeGreaterThan(all / 10);
    expect(found).toBeLessThan(all);
  });
});

test('it orders a long linearizable history of reads and writes', () => {
  const load = { seed: 1, operations: 2000, clients: 20, keys: 5, crashed: 0.02 };
  const history = anyHistory(registerHistory(load).history);
  expect(problemOf(history, orderOf(history) ?? [])).toBeUndefined();
});

test('a stale read moves back in time, and a rejected compare-and-set waits for another value', () => {
  const history = historyFromPicture(`
A  |─ write 1 ─|                         |─ write 2 ─|
B                |─ read → 1 ─| |─ cas [1,3] → false ─|
C                                                                        |─ read → 1 ─|`);
  expect(orderOf(history)).toEqual([0, 1, 4, 3, 2]);
});

test('a write that began later does not explain a rejected compare-and-set', () => {
  const history = historyFromPicture(`
A  |─ write 1 ─|                                           |─ write 2 ─|
B                |─ read → 1 ─| |─ cas [1,3] → false ─|`);
  expect(orderOf(history)).toBeUndefined();
});

test('a later write waits for a rejected compare-and-set whose session is behind', () => {
  const history = historyFromPicture(`
A  |─ cas [7,4] → false ─| |─ cas [7,5] → false ─| |─ cas [7,6] → false ─|
B                                                                                 |─ write 1 ─|
C                                                                                               |─ read → 1 ─|`);
  expect(problemOf(history, orderOf(history) ?? [])).toBeUndefined();
});
