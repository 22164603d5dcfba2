import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { processorQuota, Scheduler, usableProcessors } from './scheduler.ts';

const tick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('jobs begin in their order, and as soon as the CPU cores that they need are free', async () => {
  const jobs = fc.array(fc.record({ size: fc.integer({ min: 1, max: 6 }), ticks: fc.nat(4) }));
  await fc.assert(
    fc.property(jobs, fc.integer({ min: 1, max: 4 }), async (all, processors) => {
      const waiting = [...all];
      const begun: typeof all = [];
      const sizeOf = ({ size }: (typeof all)[number]): number => Math.min(size, processors);
      let used = 0;
      await new Scheduler(processors).runAll(
        () => waiting.shift(),
        ({ size }) => size,
        async (job) => {
          begun.push(job);
          used += sizeOf(job);
          expect(used).toBeLessThanOrEqual(processors);
          for (let n = 0; n <= job.ticks; n++) await tick();
          const next = all[begun.length];
          if (next !== undefined) expect(used + sizeOf(next)).toBeGreaterThan(processors);
          used -= sizeOf(job);
        },
      );
      expect([begun, used]).toEqual([all, 0]);
    }),
  );
});

test('jobs that are known only when another one has ended are run, too', async () => {
  const [waiting, ended] = [[1], [] as number[]];
  await new Scheduler(2).runAll(
    () => waiting.shift(),
    () => 1,
    async (job) => {
      await tick();
      ended.push(job);
      if (job < 3) waiting.push(job + 1);
    },
  );
  expect(ended).toEqual([1, 2, 3]);
});

test('no helper gets a CPU core that is taken, or that a job is waiting for', async () => {
  const scheduler = new Scheduler(2);
  const first = await scheduler.reserve(1);
  const large = scheduler.reserve(2);
  expect(scheduler.helper()).toBeUndefined();
  first[Symbol.dispose]();
  await large;
  expect(scheduler.helper()).toBeUndefined();
});

test('each CPU core needs a gigabyte of free memory, except for the first', () => {
  const gigabytes = [0.2, 2.5, 64];
  expect(gigabytes.map((free) => usableProcessors(8, free * 2 ** 30))).toEqual([1, 2, 8]);
});

test('the quota of a control group limits the number of CPU cores, unless it is -1 or absent', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-test-'));
  const quotas = [processorQuota(folder.path)];
  writeFileSync(join(folder.path, 'cpu.cfs_period_us'), '100000\n');
  for (const quota of ['-1', '250000']) {
    writeFileSync(join(folder.path, 'cpu.cfs_quota_us'), `${quota}\n`);
    quotas.push(processorQuota(folder.path));
  }
  expect(quotas).toEqual([Infinity, Infinity, 2]);
});

test('the error of a job is thrown, and no further job begins', async () => {
  const waiting = [1, 2, 3];
  const all = new Scheduler(1).runAll(
    () => waiting.shift(),
    () => 1,
    () => tick().then(() => Promise.reject(new Error('the job failed'))),
  );
  await expect(all).rejects.toThrow('the job failed');
  expect(waiting).toEqual([2, 3]);
});
