import { expect, test } from 'vitest';
import { SteadyState, type EndedCall } from './steady-state.ts';

type Behavior = (call: { readonly i: number; readonly node: string }) => Partial<EndedCall> | false;

const REFUSED = { ending: 'refusal', message: 'no' } as const;

/** Counts 300 writes at three nodes before a fault, and 600 after it. Each ends with an answer unless it is changed. */
function counted(before: Behavior, after: Behavior): SteadyState {
  let healedAt = -Infinity;
  const steady = new SteadyState({ hadFaults: () => false, healedAt: () => healedAt });
  for (let i = 0; i < 900; i++) {
    const [node, invokedAt] = [`n${(i % 3) + 1}`, i * 1e7];
    if (i === 300) healedAt = invokedAt;
    const usual = { name: 'write', node, invokedAt, endedAt: invokedAt + 1e6, key: `x${i % 10}` };
    steady.add({ ...usual, ending: 'answer', access: 'write', ...(i < 300 ? before : after)({ i, node }) });
  }
  return steady;
}

const works: Behavior = () => false;
const onlyAt =
  (leader: string): Behavior =>
  ({ node }) =>
    node !== leader && REFUSED;
const oneIn =
  (n: number): Behavior =>
  ({ i }) =>
    Math.floor(i / 3) % n === 1 && REFUSED;

test.for<[string, Behavior, Behavior, RegExp | undefined]>([
  ['nothing changes', works, works, undefined],
  ['the leader moves', onlyAt('n1'), onlyAt('n3'), undefined],
  ['refusals stop', oneIn(2), works, undefined],
  ['conflicts double', oneIn(10), oneIn(5), undefined],
  ['a few calls are refused', works, oneIn(30), undefined],
  ['surprises occur, which prevent a pass anyway', works, () => ({ ending: 'surprise' }), undefined],
  [
    'every fifth call is refused',
    works,
    oneIn(5),
    /^write failed in 120 of 600 calls, but in only 0 of 200 at first/,
  ],
  ['no node leads', onlyAt('n1'), onlyAt('none'), /^write failed in 200 of 200 calls at n\d/],
  ['a node stops', works, ({ node }) => node === 'n2' && REFUSED, /calls at n2/],
  ['a node is slow', works, ({ i, node }) => node === 'n2' && { endedAt: i * 1e7 + 2e9 }, /calls at n2/],
  [
    'a key stays locked among conflicts',
    oneIn(4),
    (call) => (call.i % 10 === 7 ? REFUSED : oneIn(4)(call)),
    /to x7/,
  ],
])('the comparison with the control if %s', ([, before, after, expected]) => {
  const steady = counted(before, after);
  expect(steady.declineIn(steady.since(0))?.what).toEqual(expected && expect.stringMatching(expected));
});

/** Tells whether a call is slow. It is given the time of the invocation in seconds, and the number of the call. */
type Slowness = (call: { readonly at: number; readonly i: number; readonly node: string }) => boolean;

test.for<[string, Slowness, boolean]>([
  ['stalls are further apart than the control is long', ({ at }) => at % 8 > 6, false],
  ['stalls are closer together than that', ({ at }) => at % 5 > 3.5, true],
  ['every tenth call is slow', ({ i }) => i % 10 === 0, true],
  ['one node is slow for every third call', ({ i }) => i % 9 === 0, true],
  ['a rare kind of call is always slow', ({ i }) => i % 600 === 0, true],
])('whether slow answers are a decline if %s', ([, isSlow, expected]) => {
  const steady = new SteadyState({ hadFaults: () => false, healedAt: () => -Infinity });
  const calls = Array.from({ length: 12_000 }, (_, i): EndedCall => {
    const [node, invokedAt] = [`n${(i % 3) + 1}`, i * 1e7];
    const endedAt = invokedAt + (i >= 200 && isSlow({ at: i / 100, i, node }) ? 2e9 : 1e6);
    const name = i % 600 === 0 ? 'report' : 'write';
    return { name, node, invokedAt, endedAt, ending: 'answer', access: 'write' };
  });
  for (const call of calls.toSorted((a, b) => a.endedAt - b.endedAt)) steady.add(call);
  expect(steady.declineIn(steady.since(10e9))?.message).toBe(
    expected ? 'the response took 2000 ms' : undefined,
  );
});

test('a stretch goes back until it has enough operations, but never to before the healing', () => {
  const steady = counted(works, works);
  const sizes = [steady.since(8e9), steady.since(8e9, 150, 0), steady.since(8e9, 500, 7e9), steady.since(0)];
  expect(sizes.map(({ operations }) => operations)).toEqual([100, 150, 200, 600]);
});

test.for([true, false])(
  'a key that the workload has left counts as locked only if others worked meanwhile: %s',
  (othersWork) => {
    const steady = new SteadyState({ hadFaults: () => true, healedAt: () => 0 });
    for (let i = 1; i < 600; i++) {
      const [isEarly, invokedAt] = [i < 200, i * 1e8];
      const key = `x${(isEarly ? 0 : 10) + (i % 10)}`;
      const isRefused = isEarly && (key === 'x1' || !othersWork);
      const call = {
        name: 'write',
        node: 'n1',
        invokedAt,
        endedAt: invokedAt,
        key,
        access: 'write',
      } as const;
      steady.add({ ...call, ending: 'answer', ...(isRefused && REFUSED) });
    }
    expect(steady.declineIn(steady.since(30e9))?.what).toEqual(
      othersWork ? expect.stringContaining('to x1') : undefined,
    );
  },
);

test('a store whose control was brief need only keep a quarter of its answers', () => {
  const declines = (before: Behavior, after: Behavior): boolean => {
    const steady = counted(before, after);
    return steady.declineIn(steady.since(0), true) !== undefined;
  };
  const brief: Behavior = () => ({ invokedAt: 0, endedAt: 1e6 });
  const long: Behavior = ({ i }) => ({ invokedAt: i * 2e7, endedAt: i * 2e7 });
  expect([declines(brief, oneIn(2)), declines(brief, () => REFUSED), declines(long, oneIn(2))]).toEqual([
    false,
    true,
    true,
  ]);
});

test('a timeout is no outage if a late answer follows', () => {
  const steady = counted(works, ({ i }) => i === 500 && { ending: 'outage' });
  expect(steady.since(0).outages.failures).toBe(1);
  steady.addLateAnswer(5e9, 5e9 + 1e6);
  expect(steady.since(0).outages.failures).toBe(0);
});

test.for([true, false])(
  'a node that refuses all requests stands out unless that is declared: %s',
  (isUndeclared) => {
    const behavior: Behavior = ({ node }) => ({
      access: undefined,
      ...(node === 'n2' && { ...REFUSED, isUndeclared }),
    });
    expect(counted(behavior, behavior).deadNode?.what.includes('at n2') ?? false).toBe(isUndeclared);
  },
);
