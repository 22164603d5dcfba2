import { expect, test } from 'vitest';
import { realTime, slowdownFromLoad } from './time-real.ts';

test('time starts at 0 and is monotonic', () => {
  const time = realTime();
  const seen = Array.from({ length: 1000 }, () => time.now());
  expect(seen[0]).toBeLessThan(1e9);
  expect(seen.every((now, i) => Number.isInteger(now) && now >= (seen[i - 1] ?? 0))).toBe(true);
});

test('a sleep lasts at least as long as requested, and rejects at once when its signal is aborted', async () => {
  const time = realTime();
  await time.sleep(5);
  expect(time.now()).toBeGreaterThan(4e6);
  const controller = new AbortController();
  const slept = time.sleep(60_000, controller.signal);
  controller.abort(new Error('enough'));
  await expect(slept).rejects.toThrow('enough');
  await expect(time.sleep(60_000, controller.signal)).rejects.toThrow('enough');
});

test('a cancelled timer does not fire', async () => {
  const time = realTime();
  let rung = 0;
  time.after(1, () => rung++).cancel();
  time.after(1, () => rung++);
  await time.sleep(10);
  expect(rung).toBe(1);
});

test('after a restart, time begins at 0 again, and the previous beginning is known', async () => {
  const time = realTime();
  await time.sleep(20);
  const before = time.now();
  const moved = time.restart?.() ?? 0;
  expect(moved).toBeGreaterThanOrEqual(before);
  expect(time.now()).toBeLessThan(before);
});

test('a high load average counts only while the cores are hardly idle', () => {
  expect([0, 0.02, 0.1, 0.4].map((idleShare) => slowdownFromLoad(16, 2, idleShare))).toEqual([8, 8, 2.5, 1]);
});
