import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import { finalOperations, Traffic } from './generators.ts';

const turn = { process: 0, node: 'api', time: 0, random: seeded(1) };

test('only the calls of idempotent actions are sent twice', () => {
  const traffic = new Traffic(['order', 'deposit'], [], 1, ['order']);
  const calls = Array.from({ length: 400 }, () => JSON.stringify(traffic.next(turn)));
  const repeated = calls.filter((call, i) => calls.indexOf(call) !== i);
  expect(repeated.length).toBeGreaterThan(0);
  expect(repeated.filter((call) => !call.includes('order'))).toEqual([]);
});

test('an idempotent call without a response is sent again, but only once', () => {
  const traffic = new Traffic(['order', 'deposit'], [], 1, ['order']);
  const afterTimeoutOf = (f: string) => {
    traffic.observe({ process: 0, type: 'info', f, key: 'lost' });
    return traffic.next({ ...turn, random: seeded(3) });
  };
  expect(afterTimeoutOf('order')).toEqual({ f: 'order', key: 'lost' });
  expect(afterTimeoutOf('order')).not.toMatchObject({ key: 'lost' });
  expect(afterTimeoutOf('deposit')).not.toMatchObject({ key: 'lost' });
});

test.each([
  { answersAt: 0, checkedAt: 5 },
  { answersAt: 30, checkedAt: 35 },
  { answersAt: Infinity, checkedAt: 65 },
])(
  'if actions work again after $answersAt s, a limit of 5 s ends after $checkedAt s',
  ({ answersAt, checkedAt }) => {
    const traffic = new Traffic(['order', 'cancel'], [], 2);
    const { key } = traffic.next(turn) as { key: string };
    for (const f of ['order', 'cancel'])
      for (const type of ['invoke', 'ok'] as const) traffic.observe({ process: 0, type, f, key });
    const invariant = {
      name: 'paid',
      kind: 'eventually',
      source: 'invariant',
      forEachKey: true,
      withinMs: 5000,
    } as const;
    const final = finalOperations([invariant], traffic);
    const calls: { f: string; key: unknown; second: number }[] = [];
    for (let second = 0, next; next !== 'done';) {
      next = final.next({ ...turn, time: second * 1e9 });
      if (next === 'wait') second++;
      if (typeof next === 'string') continue;
      calls.push({ f: next.f, key: next.key, second });
      for (const type of ['invoke', next.f === 'paid' || second >= answersAt ? 'ok' : 'info'] as const)
        final.observe?.({ process: 0, type, f: next.f, key: next.key, value: { replicas: [] } });
    }
    const keysOf = (f: string): unknown[] => calls.filter((call) => call.f === f).map((call) => call.key);
    expect(calls.find(({ f }) => f === 'paid')?.second).toBe(checkedAt);
    expect(keysOf('paid')).toEqual([key, ...new Set(keysOf('order'))]);
    // Canceling has worked only after an order, so it is tried only on a key that has one.
    expect(keysOf('order')).toEqual(expect.arrayContaining(keysOf('cancel')));
    expect(keysOf('cancel').length > 0).toBe(answersAt < Infinity);
  },
);

test('an action that fails every second time has not recovered, so its last call is a failed one', () => {
  const traffic = new Traffic(['order'], [], 1);
  for (const type of ['invoke', 'ok'] as const) traffic.observe({ process: 0, type, f: 'order', key: 'k0' });
  const final = finalOperations([], traffic);
  const outcomes: string[] = [];
  for (let second = 0, next; next !== 'done';) {
    next = final.next({ ...turn, time: second * 1e9 });
    if (next === 'wait') second++;
    if (typeof next === 'string') continue;
    const type = outcomes.length % 2 === 0 ? 'ok' : 'info';
    outcomes.push(type);
    final.observe?.({ process: 0, type, f: 'order', value: { replicas: [] } });
  }
  expect(outcomes.at(-1)).toBe('info');
});
