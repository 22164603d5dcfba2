import { expect, test } from 'vitest';
import { prepare } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { requireCapacity, roomIn, whyFull } from './capacity.ts';

const night = (options: TestOptions = {}) =>
  prepare('raft', { runtime: 'sim', time: 8 * 3_600_000, rate: 2000, nemesis: 'none', ...options });
const room = { disk: 100e9, memory: 2e9 };

test('a night of registers or transactions needs room on the disk, but little memory', async () => {
  for (const workload of ['register', 'list-append']) {
    const prepared = await night({ workload });
    expect(() => requireCapacity(prepared, room)).not.toThrow();
    expect(() => requireCapacity(prepared, { ...room, disk: 5e9 })).toThrow(
      expect.objectContaining({
        message: expect.stringMatching(/57,600,000 operations.* at least 12.7 GB.* only 5.0 GB free/),
        hint: 'Use --time 170m or a lower --rate, or choose another disk with --results.',
      }),
    );
  }
});

test.each([
  [{ workload: 'queue' }, 'the history of queue is checked as a whole', 'several shorter tests'],
  [{ with: { perKey: '1000000000' } }, 'its keys are used for so long', '--with perKey=250'],
])('a history that cannot be divided must fit in memory: %o', async (options, why, remedy) => {
  const prepared = await night(options);
  expect(() => requireCapacity(prepared, room)).toThrow(
    expect.objectContaining({ message: expect.stringContaining(why), hint: expect.stringContaining(remedy) }),
  );
  expect(() => requireCapacity(prepared, { ...room, memory: 64e9 })).not.toThrow();
  expect(whyFull(prepared, 0.5e9, room)).toBeUndefined();
  expect(whyFull(prepared, 1e9, room)).toContain(why);
});

test('a load at the maximum rate is not refused, but ends before the disk is full', async () => {
  const prepared = await night({ rate: 'max' });
  expect(() => requireCapacity(prepared, { disk: 1e9, memory: 1e9 })).not.toThrow();
  expect(whyFull(prepared, 10e9, { ...room, disk: 1e9 })).toBeUndefined();
  expect(whyFull(prepared, 10e9, { ...room, disk: 0.7e9 })).toBe('the disk has only 0.7 GB free');
});

test('the room for a directory that does not exist yet is that of its parent', () => {
  expect(roomIn(`${import.meta.dirname}/no/such/directory`).disk).toBeLessThan(Infinity);
});
