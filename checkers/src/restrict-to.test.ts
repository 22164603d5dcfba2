import { expect, test } from 'vitest';
import { causal } from './causal/causal.ts';
import { check, counter } from './index.ts';
import { restrictTo } from './restrict-to.ts';
import type { HistoryEvent } from './history.ts';
import { linearizable } from './linearizable/linearizable.ts';
import { unlimited } from './linearizable/testing/reference-comparison.ts';
import { register } from './linearizable/models/index.ts';
import { tabulate } from './history/tabulate.ts';

test('other operations are ignored, and anomalies refer to ids of the whole history', async () => {
  const one = (f: string, value: unknown, output?: unknown): Partial<HistoryEvent>[] => [
    { f, type: 'invoke', ...(value === undefined ? {} : { value }) },
    { f, type: 'ok', ...(output === undefined ? {} : { value: output }) },
  ];
  const events = [
    ...one('count', undefined, 7),
    ...one('write', 1),
    ...one('count', undefined, 8),
    ...one('read', undefined, null),
  ].map((event, index) => ({ index, time: index, process: 0, key: 'x', ...event }) as HistoryEvent);
  const verdict = await restrictTo(['read', 'write'], linearizable(register)).check(
    tabulate(events).history,
    unlimited(),
  );
  expect(verdict).toMatchObject({ valid: false, anomalies: [{ operations: [1, 3] }] });
});

test('the impossible operation, the possible states and the longest order refer to the whole history as well', async () => {
  const events = [
    { process: 0, f: 'ping' },
    { process: 0, f: 'add', value: 2 },
    { process: 0, f: 'ping' },
    { process: 0, f: 'read', result: 3 },
  ].flatMap(({ result, ...call }) => [
    { ...call, type: 'invoke' as const },
    { ...call, type: 'ok' as const, value: result },
  ]);
  const [anomaly] = (await check(events, restrictTo(['add', 'read'], linearizable(counter)))).anomalies;
  expect(anomaly).toMatchObject({ impossible: 3, longestOrder: { operations: [1] } });
  const withStates = anomaly.canBe?.flatMap(({ operation }) => operation ?? []);
  expect(anomaly.operations).toEqual(expect.arrayContaining(withStates ?? [-1]));
});

test('a history without other operations is not copied', async () => {
  const { history } = tabulate([
    { process: 0, type: 'invoke', f: 'write', value: 1 },
    { process: 0, type: 'ok', f: 'write' },
  ]);
  const inner = linearizable(register);
  const given: Int32Array[] = [];
  const observed = restrictTo(['read', 'write'], {
    name: inner.name,
    check: (part, context) => (given.push(part.input), inner.check(part, context)),
  });
  expect(await observed.check(history, unlimited())).toMatchObject({ valid: true });
  expect(given[0]).toBe(history.input);
});

test('the steps of a causal chain refer to the whole history', async () => {
  const events = [
    { process: 0, f: 'ping' },
    { process: 0, f: 'write', value: 1 },
    { process: 0, f: 'ping' },
    { process: 1, f: 'read', result: 1 },
    { process: 1, f: 'read', result: null },
  ].flatMap(({ result, ...call }) => [
    { ...call, key: 'x', type: 'invoke' as const },
    { ...call, key: 'x', type: 'ok' as const, value: result === undefined ? call.value : result },
  ]);
  const [anomaly] = (await check(events, restrictTo(['write', 'read'], causal()))).anomalies;
  expect(anomaly.chain).toMatchObject([
    { operation: 1 },
    { operation: 3, readFrom: [1] },
    { operation: 4, missed: [1] },
  ]);
});
