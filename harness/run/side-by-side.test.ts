import { expect, test } from 'vitest';
import { expectedUse, hasRoom, inStartingOrder } from './side-by-side.ts';

const GB = 2 ** 30;
const [LIGHT, HEAVY] = [true, false];

test.each([
  ['any test starts if none is running', 1, [], 5, HEAVY, true],
  ['light tests share two cores', 2, [LIGHT, LIGHT], 0.4, LIGHT, true],
  ['the next test must fit too', 2, [LIGHT, LIGHT, LIGHT], 0.55, LIGHT, false],
  ['other programs count', 2, [LIGHT], 1.1, LIGHT, false],
  ['a heavy test waits for the light ones', 4, [LIGHT], 0.1, HEAVY, false],
  ['nothing joins a heavy test, even while it is idle', 4, [HEAVY], 0.1, LIGHT, false],
  ['heavy tests share a large machine', 16, [HEAVY, HEAVY], 1.5, HEAVY, true],
] as const)('%s', (_, processors, areLight, processorsPerTest, isNextLight, expected) => {
  const usage = { areLight, starting: 0, processorsPerTest, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(processors, usage, isNextLight)).toBe(expected);
});

test.each([
  ['without a measurement, a second test gets the second core', [LIGHT], 1, undefined, true],
  ['a third test needs a measurement', [LIGHT, LIGHT], 1, undefined, false],
  ['a test may start while another waits for its nodes', [LIGHT, LIGHT], 1, 0.5, true],
  ['room is kept for a test that is starting', [LIGHT, LIGHT], 1, 0.7, false],
  ['no more tests start at once than there are cores', [LIGHT, LIGHT, LIGHT], 2, 0.1, false],
])('%s', (_, areLight, starting, processorsPerTest, expected) => {
  const usage = { areLight, starting, processorsPerTest, usedBytes: GB, freeBytes: 8 * GB };
  expect(hasRoom(2, usage, LIGHT)).toBe(expected);
});

test('a large machine is measured too, because other programs may be using it', () => {
  const usage = { starting: 0, processorsPerTest: undefined, usedBytes: GB, freeBytes: 64 * GB };
  expect(hasRoom(64, { ...usage, areLight: [LIGHT, LIGHT] }, LIGHT)).toBe(false);
  expect(hasRoom(64, { ...usage, areLight: [HEAVY] }, HEAVY)).toBe(false);
});

test('a test does not start without memory for it', () => {
  const memory = { usedBytes: 2 * GB, freeBytes: 4 * GB };
  expect(hasRoom(8, { areLight: [LIGHT], starting: 0, processorsPerTest: 0.1, ...memory }, LIGHT)).toBe(
    false,
  );
});

// A heavy test is written as `h` and a light one as `l`. A capital letter means that the test has outages.
test.each([
  ['hhlhlhll', [2, 4, 6, 7, 0, 1, 3, 5]],
  ['hHhH', [0, 1, 2, 3]],
  ['hlllLllllLhlHL', [4, 9, 1, 2, 3, 5, 6, 7, 8, 0, 13, 11, 10, 12]],
])('the light tests of %s go first', async (letters, expected) => {
  const tests = letters.split('').map((one) => ({ isLight: /l/i.test(one), outages: /[A-Z]/.test(one) }));
  const order = inStartingOrder(tests, async ({ isLight }) => ({ isLight }));
  expect(await Array.fromAsync(order, ({ number }) => number)).toEqual(expected);
});

test('a moment in which the tests are idle does not lower what is expected of them', () => {
  expect(expectedUse([0.8, 0.4])).toBe(0.4);
  expect(expectedUse([...Array.from({ length: 39 }, () => 0.8), 0.4])).toBeCloseTo(0.79);
  expect(expectedUse([...Array.from({ length: 39 }, () => 0.4), 0.8])).toBe(0.8);
});
