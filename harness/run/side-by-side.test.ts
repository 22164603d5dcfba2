import { expect, test } from 'vitest';
import { ExpectedUse, hasRoom, inStartingOrder, placeOf } from './side-by-side.ts';

const GB = 2 ** 30;
const [LIGHT, SINGLE, HEAVY] = [0, 1, 4];

test.each([
  ['any test starts if none is running', 1, [], 5, HEAVY, true],
  ['light tests share two cores', 2, [LIGHT, LIGHT], 0.4, LIGHT, true],
  ['at least half of the next test must fit', 2, [LIGHT, LIGHT, LIGHT], 0.6, LIGHT, false],
  ['among many tests, all of it must fit', 2, [LIGHT, LIGHT, LIGHT, LIGHT], 0.42, LIGHT, false],
  ['other programs count', 2, [LIGHT], 1.4, LIGHT, false],
  ['a heavy test waits for the light ones', 4, [LIGHT], 0.1, HEAVY, false],
  ['nothing joins a heavy test, even while it is idle', 4, [HEAVY], 0.1, LIGHT, false],
  ['two single servers share two cores', 2, [SINGLE], 0.8, SINGLE, true],
  ['they do not if the first needs more than one', 2, [SINGLE], 1.3, SINGLE, false],
  ['a third does not join them while they are idle', 2, [SINGLE, SINGLE], 0.2, SINGLE, false],
  ['heavy tests share a large machine', 16, [HEAVY, HEAVY], 1.5, HEAVY, true],
] as const)('%s', (_, processors, reserved, processorsPerTest, next, expected) => {
  const usage = { reserved, starting: 0, processorsPerTest, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(processors, usage, next)).toBe(expected);
});

test.each([
  ['without a measurement, a second test gets the second core', [LIGHT], 1, undefined, true],
  ['a third test needs a measurement', [LIGHT, LIGHT], 1, undefined, false],
  ['a test may start while another waits for its nodes', [LIGHT, LIGHT], 1, 0.5, true],
  ['room is kept for a test that is starting', [LIGHT, LIGHT], 1, 0.85, false],
  ['no more tests start at once than there are cores', [LIGHT, LIGHT, LIGHT], 2, 0.1, false],
])('%s', (_, reserved, starting, processorsPerTest, expected) => {
  const usage = { reserved, starting, processorsPerTest, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(2, usage, LIGHT)).toBe(expected);
});

test.each([
  ['may begin if a core is free', 2, [LIGHT, LIGHT], 0, true],
  ['may not begin otherwise', 2, [LIGHT, LIGHT, LIGHT], 0, false],
  ['does not join another on two cores', 2, [LIGHT, LIGHT], 1, false],
  ['joins another on four cores', 4, [LIGHT, LIGHT], 1, true],
])('a long start %s', (_, processors, reserved, starting, expected) => {
  const usage = { reserved, starting, processorsPerTest: 0.4, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(processors, { ...usage, startMs: 3000 }, LIGHT)).toBe(true);
  expect(hasRoom(processors, { ...usage, startMs: 25_000 }, LIGHT)).toBe(expected);
});

test('a large machine is measured too, because other programs may be using it', () => {
  const usage = { starting: 0, processorsPerTest: undefined, usedBytes: GB, freeBytes: 64 * GB };
  expect(hasRoom(64, { ...usage, reserved: [LIGHT, LIGHT] }, LIGHT)).toBe(false);
  expect(hasRoom(64, { ...usage, reserved: [HEAVY] }, HEAVY)).toBe(false);
});

test.each([
  ['a third test may fill the cores while the load average is moderate', 5, 0.7, true],
  ['it may not if the machine would then count as overloaded', 6, 0.7, false],
  ['a load average that earlier tests have left behind does not keep the cores idle', 7, 0.45, true],
])('%s', (_, loadPerProcessor, processorsPerTest, expected) => {
  const usage = { reserved: [LIGHT, LIGHT], starting: 0, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(2, { ...usage, loadPerProcessor, processorsPerTest }, LIGHT)).toBe(expected);
});

test.each([
  ['on a busy machine, a second test waits for a measurement', 5, undefined, false],
  ['it starts if the measurement shows that the load has gone', 5, 0.3, true],
  ['on an overloaded machine, tests run one at a time', 13, 0.1, false],
])('%s', (_, loadPerProcessor, processorsPerTest, expected) => {
  const usage = { reserved: [LIGHT], starting: 0, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(2, { ...usage, loadPerProcessor, processorsPerTest }, LIGHT)).toBe(expected);
});

test('the load average is charged to the tests that have just ended too', () => {
  const usage = { reserved: [LIGHT, LIGHT], starting: 0, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(2, { ...usage, loadPerProcessor: 6, processorsPerTest: 0.7, measuredTests: 3 }, LIGHT)).toBe(
    true,
  );
});

test('a test does not start without memory for it', () => {
  const memory = { usedBytes: 2 * GB, freeBytes: 4 * GB };
  expect(hasRoom(8, { reserved: [LIGHT], starting: 0, processorsPerTest: 0.1, ...memory }, LIGHT)).toBe(
    false,
  );
});

// A light test is written as `l`, a heavy one that is quiet as `q`, and any other as `h`.
test.each([
  ['hhlhlhll', [2, 4, 6, 7, 0, 1, 3, 5]],
  ['hqlhq', [2, 1, 4, 0, 3]],
  ['hllllllllllllhlql', [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 0, 14, 16, 15, 13]],
])('the light tests of %s go first, and then the quiet ones', async (letters, expected) => {
  const order = inStartingOrder(letters.split(''), async (one) => ({
    place: { reserves: one === 'l' ? LIGHT : HEAVY },
    isQuiet: one === 'q',
  }));
  expect(await Array.fromAsync(order, ({ number }) => number)).toEqual(expected);
});

/** Returns the estimate after some measurements on two cores. */
function estimateOf(tests: number, busy: readonly number[]): number | undefined {
  const use = new ExpectedUse(2);
  for (const one of busy) use.add(one, tests);
  return use.perTest(tests);
}

test('a moment in which the tests are idle hardly lowers what is expected of them', () => {
  expect(estimateOf(2, [0.4])).toBeUndefined();
  expect(estimateOf(2, [1.8, 1.8, 1.8, 1.8, 1.8, 1.8, 0.4])).toBeCloseTo(0.8);
});

test('two idle tests make room for two more, and a fifth waits until those have been measured', () => {
  const use = new ExpectedUse(2);
  const admits = (length: number): boolean => {
    const [processorsPerTest, measuredTests] = [use.perTest(length), use.measuredTests];
    const reserved = Array.from({ length }, () => LIGHT);
    return hasRoom(
      2,
      { reserved, starting: 0, processorsPerTest, measuredTests, usedBytes: GB, freeBytes: 8 * GB },
      LIGHT,
    );
  };
  for (const tests of [2, 2, 2, 4, 4]) use.add(0.1 * tests, tests);
  expect([2, 3, 4].map(admits)).toEqual([true, true, false]);
  use.add(0.4, 4);
  expect(admits(4)).toBe(true);
});

test('tests that wait after their load do not make room for more tests than the cores can serve', () => {
  const use = new ExpectedUse(2);
  for (let i = 0; i < 5; i++) use.add(1.8, 2);
  for (let i = 0; i < 30; i++) use.add(0.1, 3, 3);
  const admits = (length: number, ending: number): boolean => {
    const reserved = Array.from({ length }, () => LIGHT);
    const usage = { reserved, starting: 0, measuredTests: 3, usedBytes: GB, freeBytes: 8 * GB };
    return hasRoom(2, { ...usage, processorsPerTest: use.perTest(length, ending) }, LIGHT);
  };
  expect([admits(3, 3), admits(4, 3), admits(5, 3)]).toEqual([true, true, false]);
});

test.each([3, 4, 5, 8])('if %i tests saturate the cores, the first that ends is not replaced', (tests) => {
  const reserved = Array.from({ length: tests - 1 }, () => LIGHT);
  const usage = {
    reserved,
    starting: 0,
    processorsPerTest: estimateOf(tests, [2, 2, 2]),
    usedBytes: GB,
    freeBytes: 8 * GB,
  };
  expect(hasRoom(2, usage, LIGHT)).toBe(false);
});

test.each([
  ['local', ['n1', 'n2', 'n3'], 50, LIGHT],
  ['local', ['n1', 'n2', 'n3'], 100, HEAVY],
  ['local', ['n1'], 300, SINGLE],
  ['local', ['n1'], 2000, HEAVY],
  ['local', ['n1'], undefined, HEAVY],
  ['ssh', ['n1'], 50, undefined],
] as const)(
  'a test on %s with the nodes %j at the rate %s reserves %s cores',
  (runtime, nodes, perSecond, cores) => {
    const phases = [{ name: 'main', faultsAllowed: true, perSecond }] as const;
    expect(placeOf({ runtime, nodes, phases })?.reserves).toBe(cores);
  },
);
