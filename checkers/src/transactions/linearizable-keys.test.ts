import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { onFixedSeed, runs } from '../linearizable/testing/reference-comparison.ts';
import type { Operation } from '../history.ts';
import { hasLegalOrder, historiesOf, verdictOn } from '../testing/drawn-histories.ts';
import { historyFromPicture } from '../testing/history-from-picture.ts';
import type { MicroOperation } from './from-history.ts';
import { LEVELS } from './levels.ts';
import { linearizableKeys } from './linearizable-keys.ts';
import { listAppend } from './lists/list-append.ts';

type Lists = Readonly<Record<string, readonly unknown[]>>;

/**
 * Executes a transaction, ignoring its steps on keys other than `keys`. A register is represented as a list, and a read
 * returns its last element.
 */
const execute =
  (keys: string) =>
  (before: Lists, { input, output = input, outcome }: Operation): Lists | undefined => {
    const lists = { ...before };
    for (const [f, key, value] of output as readonly MicroOperation[]) {
      if (!keys.includes(key as string)) continue;
      const list = lists[key] ?? [];
      const found = Array.isArray(value) ? list : (list.at(-1) ?? null);
      if (f !== 'r') lists[key] = [...list, value];
      else if (outcome === 'ok' && JSON.stringify(found) !== JSON.stringify(value)) return undefined;
    }
    return lists;
  };

/** Generates transactions whose results come from a serial execution, but which are called in a different order. */
const transactions = (write: 'append' | 'w') =>
  fc
    .array(
      fc.record({
        steps: fc.array(fc.tuple(fc.boolean(), fc.constantFrom('x', 'y')), { minLength: 1, maxLength: 2 }),
        called: fc.nat(4),
      }),
      { minLength: 2, maxLength: 5 },
    )
    .map((drawn) => {
      const lists: Record<string, readonly number[]> = { x: [], y: [] };
      let value = 0;
      return drawn
        .map(({ steps, called }) => {
          const output = steps.map(([isRead, key]): MicroOperation => {
            if (isRead) return ['r', key, write === 'w' ? (lists[key].at(-1) ?? null) : lists[key]];
            lists[key] = [...lists[key], ++value];
            return [write, key, value];
          });
          return {
            f: 'txn',
            called,
            output,
            input: output.map(([f, key, v]) => [f, key, f === 'r' ? null : v]),
          };
        })
        .toSorted((a, b) => a.called - b.called);
    });

test.each(['append', 'w'] as const)('agrees with brute force on transactions with %s', async (write) => {
  const seen = new Set<string>();
  await fc.assert(
    fc.property(historiesOf(transactions(write)), (history) => {
      const isSerializable = hasLegalOrder(history, {}, execute('xy'), false);
      const areKeysLinearizable = ['x', 'y'].every((key) => hasLegalOrder(history, {}, execute(key)));
      const { valid, reason } = verdictOn(linearizableKeys(), history);
      if (reason?.startsWith('no successful transaction read')) return;
      seen.add(`${isSerializable} ${areKeysLinearizable}`);
      expect(valid).toBe(isSerializable && areKeysLinearizable);
    }),
    { numRuns: runs(600) },
  );
  onFixedSeed(() => {
    expect([...seen]).toEqual(expect.arrayContaining(['true true', 'true false', 'false false']));
  });
});

test.each(['append', 'w'] as const)('with %s, the verdict does not need the other levels', async (write) => {
  await fc.assert(
    fc.property(historiesOf(transactions(write)), fc.constantFrom(...LEVELS), (history, level) => {
      const checker = linearizableKeys({ level });
      const [first, whole] = [true, false].map((defers) => verdictOn(checker, history, defers));
      expect([first.valid, first.anomalies]).toEqual([whole.valid, whole.anomalies]);
    }),
    { numRuns: runs(100) },
  );
});

test('the other levels are left for later if asked', () => {
  const history = historyFromPicture(`
    A |─ txn [["r","x",null],["w","y",1]] → [["r","x",null],["w","y",1]] ─|
    B |─ txn [["r","y",null],["w","x",2]] → [["r","y",null],["w","x",2]] ─|`);
  const checker = linearizableKeys({ level: 'snapshot isolation' });
  const levelsAfter = (defers: boolean): unknown => verdictOn(checker, history, defers);
  expect(levelsAfter(true)).toMatchObject({ isMapDeferred: true, levels: { serializable: 'unknown' } });
  expect(levelsAfter(false)).toMatchObject({ valid: true, levels: { serializable: 'refuted' } });
});

test('writes of different keys may be seen in another order than they returned', () => {
  const history = historyFromPicture(`
    A |─────────────────── txn [["r","x",null],["r","y",null]] → [["r","x",[]],["r","y",[2]]] ─|
    B   |─ txn [["append","x",1]] ─| |─ txn [["append","y",2]] ─|`);
  expect(verdictOn(listAppend(), history).valid).toBe(false);
  expect(verdictOn(linearizableKeys(), history).valid).toBe(true);
});
