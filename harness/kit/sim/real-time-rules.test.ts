import { expect, test } from 'vitest';
import { RealTimeRules } from './real-time-rules.ts';

test('no response comes from an earlier state than one that was given before the operation began', () => {
  const rules = new RealTimeRules();
  const concurrent = rules.serves();
  expect(rules.serves()(7)).toBeUndefined();
  expect(concurrent(5)).toBeUndefined();
  expect(rules.serves()(7)).toBeUndefined();
  expect(rules.serves()(6)).toBe(
    'served a client from version 6, although an operation that completed earlier was served from version 7',
  );
  expect(rules.serves('x')([1, 'b'])).toBeUndefined();
  expect(rules.serves('x')([1, 'a'])).toContain('version of x 1.a');
});

test('a lease has one holder at a time, on the clock of that holder', () => {
  const rules = new RealTimeRules();
  let now = 100;
  /** Creates a machine whose clock runs `rate` times as fast as true time. */
  const machine = (id: string, rate = 1, incarnation = 1) => ({
    id,
    incarnation,
    clocks: { monotonic: () => now * rate },
  });
  const [n1, n2] = [machine('n1', 2), machine('n2')];
  expect(rules.holds('a', 250, n1)).toBeUndefined();
  expect(rules.holds('a', 250, n1)).toBeUndefined();
  expect(rules.holds('b', 150, n2)).toBeUndefined();
  now = 120;
  expect(rules.holds('a', 170, n2)).toBe('holds a, although n1 still holds it for 10.0 ms');
  now = 200;
  expect(rules.holds('a', 450, n1)).toBeUndefined();
  // A restarted node has forgotten its earlier leases, but its clients still rely on them.
  expect(rules.holds('a', 450, machine('n1', 2, 2))).toContain('n1 still holds it');
  rules.holds('a', 0, machine('n1', 2, 2));
  expect(rules.holds('a', 250, n2)).toBeUndefined();
});
