import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import { FinalPhaseGenerator, Traffic } from './generators.ts';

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
  'if actions are answered again after $answersAt s, a limit of 5 s ends after $checkedAt s',
  ({ answersAt, checkedAt }) => {
    const traffic = new Traffic(['order', 'cancel'], [], 2);
    const { key } = traffic.next(turn) as { key: string };
    for (const type of ['invoke', 'ok'] as const)
      for (const f of ['order', 'cancel']) traffic.observe({ process: 0, type, f, key });
    const invariant = {
      name: 'paid',
      kind: 'eventually',
      source: 'invariant',
      forEachKey: true,
      withinMs: 5000,
    } as const;
    const final = new FinalPhaseGenerator([invariant], traffic);
    const calls: { f: string; key: unknown; second: number }[] = [];
    for (let second = 0, next; next !== 'done';) {
      next = final.next({ ...turn, time: second * 1e9 });
      if (next === 'wait') second++;
      if (typeof next === 'string') continue;
      calls.push({ f: next.f, key: next.key, second });
      for (const type of ['invoke', next.f === 'paid' || second >= answersAt ? 'ok' : 'info'] as const)
        final.observe({ process: 0, type, f: next.f, key: next.key });
    }
    const { order = [], paid = [], cancel } = Object.groupBy(calls, ({ f }) => f);
    expect(cancel).toBeUndefined();
    expect(paid[0]?.second).toBe(checkedAt);
    expect(paid.map((call) => call.key)).toEqual([key, ...order.map((call) => call.key)]);
  },
);

test.each([
  ['could not connect is called again', { isUnsent: true }, 'order'],
  ['was refused by the application has its answer', {}, undefined],
] as const)('in the final phase, an action that %s', (_, details, expected) => {
  const traffic = new Traffic(['order'], [], 1);
  const { key } = traffic.next(turn) as { key: string };
  for (const type of ['invoke', 'ok'] as const) traffic.observe({ process: 0, type, f: 'order', key });
  const final = new FinalPhaseGenerator([], traffic);
  expect(final.next({ ...turn, time: 0 })).toMatchObject({ f: 'order' });
  final.observe({ process: 0, type: 'invoke', f: 'order' });
  final.observe({ process: 0, type: 'fail', f: 'order', ...details });
  expect((final.next({ ...turn, time: 10e9 }) as { f?: string }).f).toBe(expected);
});
