import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { UsageError } from '../errors.ts';
import { prepare } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { requireCapacity, roomIn, whyFull } from './capacity.ts';

const night = (options: TestOptions = {}) =>
  prepare('raft', { runtime: 'sim', time: 8 * 3_600_000, rate: 2000, nemesis: 'none', ...options });
const room = { disk: 100e9, memory: 2e9 };

test.each([
  ['register', '13.6 GB', '153m'],
  ['list-append', '30.5 GB', '67m'],
])('a night of %s needs room on the disk, but little memory', async (workload, needed, time) => {
  const prepared = await night({ workload });
  expect(() => requireCapacity(prepared, room)).not.toThrow();
  expect(() => requireCapacity(prepared, { ...room, disk: 5e9 })).toThrow(
    expect.objectContaining({
      message: expect.stringMatching(`57,600,000 operations.* needs ${needed}.* only 5.0 GB free`),
      hint: `Use --time ${time} or a lower --rate, or choose another disk with --results.`,
    }),
  );
  expect(() => requireCapacity(prepared, { ...room, memory: 0.6e9 })).toThrow('in 0.6 GB of memory');
  expect(() => requireCapacity(prepared, { ...room, memory: 0.3e9 })).toThrow('must remember its keys');
  expect(whyFull(prepared, 0.3e9, { ...room, disk: 0.1e9 })).toContain('the disk');
});

test('a long test of transactions needs more memory than one of registers', async () => {
  const small = { ...room, memory: 1.1e9 };
  const [registers, transactions] = [await night(), await night({ workload: 'list-append' })];
  expect(() => requireCapacity(registers, small)).not.toThrow();
  expect(() => requireCapacity(transactions, small)).toThrow('in 1.1 GB of memory');
});

test.each([
  ['register', 220],
  ['list-append', 500],
  ['queue', 220],
])(
  'a test of %s with the recommended length is accepted, and is not cut short',
  async (workload, bytesPerOperation) => {
    const prepared = await night({ workload });
    const sizes = fc.integer({ min: 3, max: 400 }).map((count) => count * 1e8);
    await fc.assert(
      fc.property(sizes, sizes, (disk, memory) => {
        let seconds = 8 * 3600;
        try {
          requireCapacity(prepared, { disk, memory });
        } catch (error) {
          seconds = 60 * Number(/--time (\d+)m/.exec((error as UsageError).hint ?? '')?.[1]);
        }
        const phases = prepared.plan.phases.map((phase) => ({ ...phase, seconds }));
        const shorter = { ...prepared, plan: { ...prepared.plan, phases } };
        requireCapacity(shorter, { disk, memory });
        const bytes = 2000 * seconds * bytesPerOperation;
        expect(whyFull(shorter, bytes, { disk: disk - bytes, memory })).toBeUndefined();
      }),
    );
  },
);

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
