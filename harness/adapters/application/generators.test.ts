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
  'if an old session works again after $answersAt s, a limit of 5 s ends after $checkedAt s',
  ({ answersAt, checkedAt }) => {
    const traffic = new Traffic(['order'], [], 1);
    const { key } = traffic.next(turn) as { key: string };
    for (const type of ['invoke', 'ok'] as const) traffic.observe({ process: 0, type, f: 'order', key });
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
        final.observe?.({ process: 0, type, f: next.f, key: next.key });
    }
    const keysOf = (f: string): unknown[] => calls.filter((call) => call.f === f).map((call) => call.key);
    expect(calls.find(({ f }) => f === 'paid')?.second).toBe(checkedAt);
    // The action is not idempotent, so each attempt has a key of its own, which the invariant must cover.
    expect(keysOf('paid')).toEqual([key, ...keysOf('order')]);
  },
);
