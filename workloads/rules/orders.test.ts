import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Verdict, type HistoryEvent, tabulate } from 'knossos-js';
import {
  onFixedSeed,
  runs,
  unlimited,
} from '../../checkers/src/linearizable/testing/reference-comparison.ts';
import { orders } from './orders.ts';

/**
 * Parses and checks a sequence of operations, each lasting one second, on an order for a quantity of 5:
 *
 * - `order`, `order?` (unknown outcome) and `order!` (failed) place the order.
 * - `confirmed/5/5/0` reports the order's state and the amounts paid, shipped and held. `~pending/0/0/5` is a report
 *   after healing.
 * - `-` lets one second pass.
 */
function judge(text: string, healedAt = 0): Verdict {
  const events: HistoryEvent[] = [];
  for (const [second, word] of text.split(' ').entries()) {
    if (word === '-' || word === '') continue;
    const [, settled, state = '', mark, rest = ''] = /^(~?)(\w+)([?!]?)(.*)$/.exec(word) ?? [];
    const isOrder = state === 'order';
    const f = isOrder ? 'order' : settled ? 'settled' : 'status';
    const operation = { process: second, key: 'x', f };
    const add = (time: number, type: HistoryEvent['type'], value?: unknown): void => {
      events.push({ ...operation, index: events.length, time: time * 1e9, type, value });
    };
    add(second, 'invoke', isOrder ? [1, 1, 5] : undefined);
    if (mark) add(second + 0.5, mark === '!' ? 'fail' : 'info');
    else add(second + 0.5, 'ok', isOrder ? undefined : [state, ...rest.split('/').slice(1).map(Number)]);
  }
  return orders().check(tabulate(events).history, { ...unlimited(), healedAt }) as Verdict;
}

const wait = '- - - - - - - -';

test.each([
  ['order pending/0/0/5 confirmed/0/0/10 confirmed/5/5/0', []],
  ['order pending/5/0/0 cancelled/5/0/0 cancelled/0/0/0', []],
  ['order! unknown/0/0/0', []],
  ['order! cancelled/0/0/0', []],
  ['order! order confirmed/5/5/0', []],
  ['order! confirmed/5/5/0', [['effect of a failed order', [0, 1]]]],
  ['order? unknown/0/0/0 pending/0/0/0', []],
  ['order confirmed/10/5/0', [['charged twice', [0, 1]]]],
  ['order pending/5/0/0 pending/0/0/0 pending/5/0/0', [['charged twice', [1, 2, 3]]]],
  ['order cancelled/-5/0/0', [['refunded twice', [1]]]],
  ['order cancelled/0/0/0 confirmed/5/5/0', [['reversed order', [1, 2]]]],
  ['order unknown/0/0/0', [['lost order', [0, 1]]]],
  ['order? pending/0/0/0 unknown/0/0/0', [['lost order', [1, 2]]]],
  [`order ~pending/0/0/0 - - ~pending/0/0/0`, []],
  [`order ~pending/0/0/0 ${wait} ~pending/0/0/0`, [['unfinished order', [0, 1, 2]]]],
  [`order ~pending/0/0/0 ${wait} ~confirmed/5/5/0`, []],
  [`order ~confirmed/5/0/5 ${wait} ~confirmed/5/0/5`, [['hold not released', [0, 1, 2]]]],
  [`order ~confirmed/5/0/0 ${wait} ~confirmed/5/0/0`, [['orders and payments disagree', [0, 1, 2]]]],
  [`order? ~unknown/5/0/0 ${wait} ~unknown/5/0/0`, [['orders and payments disagree', [0, 1, 2]]]],
] as const)('%s', (text, expected) => {
  const { valid, anomalies } = judge(text);
  expect(anomalies.map(({ kind, operations }) => [kind, operations])).toEqual(expected);
  expect(valid).toBe(expected.length === 0);
});

test('an unfinished order is no violation if its time limit has not begun, but a wrong charge still is', () => {
  expect(judge(`order ~pending/0/0/0 ${wait} ~pending/0/0/0`, Infinity).anomalies).toEqual([]);
  expect(judge('order confirmed/10/5/0', Infinity).valid).toBe(false);
});

test('the verdict is unknown if the services were still finishing other orders', () => {
  const at = (time: number, key: string, ...status: readonly unknown[]) =>
    ['invoke', 'ok'].map((type) => ({
      process: time,
      key,
      f: 'settled',
      type,
      index: 0,
      time: time * 1e9,
      ...(type === 'ok' && { value: status }),
    }));
  const events = (finished: number) =>
    [
      ...at(0, 'x', 'pending', 0, 0, 0),
      ...at(1, 'y', 'pending', 0, 0, 0),
      ...at(finished, 'y', 'cancelled', 0, 0, 0),
      ...at(9, 'x', 'pending', 0, 0, 0),
    ].map((event, index) => ({ ...event, index }) as HistoryEvent);
  const verdict = (finished: number) => orders().check(tabulate(events(finished)).history, unlimited());
  expect(verdict(2)).toMatchObject({ valid: false, anomalies: [{ kind: 'unfinished order', key: 'x' }] });
  expect(verdict(8)).toMatchObject({ valid: 'unknown', anomalies: [] });
});

/** A possible state of the whole shop. An account is charged once, and refunded at most once. */
interface Story {
  readonly state: 'unknown' | 'pending' | 'confirmed' | 'cancelled';
  readonly payment: 'none' | 'charged' | 'refunded';
  readonly shipment: 'none' | 'charged' | 'refunded';
}

/** Returns whether any sequence of state changes explains all reports. It tries every sequence, one step at a time. */
function explicable(words: readonly string[]): boolean {
  const next = {
    unknown: ['pending'],
    pending: ['confirmed', 'cancelled'],
    confirmed: [],
    cancelled: [],
    none: ['charged'],
    charged: ['refunded'],
    refunded: [],
  } as const;
  const begin: Story = { state: 'unknown', payment: 'none', shipment: 'none' };
  let possible = [begin];
  const isOrdered = words[0] !== 'order!';
  for (const word of words) {
    const reached = new Map(possible.map((story) => [JSON.stringify(story), story]));
    // The map grows while we iterate over it, so the loop visits every reachable state.
    for (const story of isOrdered ? reached.values() : [])
      for (const part of ['state', 'payment', 'shipment'] as const)
        for (const value of next[story[part]]) {
          const then = { ...story, [part]: value } as Story;
          reached.set(JSON.stringify(then), then);
        }
    const [state = '', paid, shipped, held] = word.replace('~', '').split('/');
    possible = [...reached.values()].filter((story) => {
      if (state.startsWith('order')) return state !== 'order' || story.state !== 'unknown';
      const amount = (of: string): string => (of === 'charged' ? '5' : '0');
      if (story.state !== state || amount(story.payment) !== paid || amount(story.shipment) !== shipped)
        return false;
      const charged = story.state === 'confirmed' ? '5' : '0';
      const isLate = word.startsWith('~') && word === words.at(-1);
      return !isLate || (state !== 'pending' && held === '0' && paid === charged && shipped === charged);
    });
  }
  return possible.length > 0;
}

test('the verdict is false if and only if no course of events explains the history', async () => {
  const amount = fc.constantFrom('0', '0', '0', '5', '5', '5', '5', '10', '-5');
  const state = fc.constantFrom('unknown', 'pending', 'confirmed', 'cancelled');
  const report = fc
    .tuple(state, amount, amount, fc.constantFrom('0', '0', '5'))
    .map((parts) => parts.join('/'));
  const answers = [0, 0];
  await fc.assert(
    fc.property(
      fc.constantFrom('order', 'order?'),
      fc.array(report, { maxLength: 3 }),
      fc.option(report),
      (order, during, end) => {
        // We repeat the status report that follows healing (`~`) after a long wait, so that the checker sees an
        // unfinished order twice.
        const reports = [order, ...during, ...(end === null ? [] : [`~${end}`])];
        const text = reports.join(' ').replace('~', `~${end} ${wait} ~`);
        const { valid } = judge(text);
        answers[Number(valid)]++;
        expect([text, valid]).toEqual([text, explicable(reports)]);
      },
    ),
    { numRuns: Math.max(runs(1500), 450) },
  );
  onFixedSeed(() => {
    expect(Math.min(...answers)).toBeGreaterThan(10);
  });
});
