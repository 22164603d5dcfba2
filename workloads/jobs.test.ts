import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import type { OperationGenerator } from '../harness/workload.ts';
import jobs, { type JobsOps } from './jobs.ts';

test('however rare cancels are, a waiting job is canceled until that has succeeded once', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.nat(3), (seed, refusals) => {
      const random = seeded(seed);
      const options = { ...jobs.defaults, delay: 1000, cancel: Number.MIN_VALUE };
      const producer = jobs.main(options, random) as OperationGenerator<JobsOps>;
      let cancels = 0;
      for (let time = 0; time < 200; time++) {
        const next = producer.next({ process: 0, node: 'n1', time, random });
        if (typeof next === 'string') continue;
        producer.observe?.({ ...next, process: 0, type: 'invoke' });
        const value = next.f === 'cancel' ? cancels++ >= refusals : undefined;
        producer.observe?.({ ...next, process: 0, type: 'ok', value });
      }
      expect(cancels).toBe(refusals + 1);
    }),
  );
});

test.for([
  ['strict', Number.MIN_VALUE, ['j1', 'j2']],
  ['strict', 0, []],
  ['fifo', Number.MIN_VALUE, []],
] as const)(
  'with the order %s and fail=%d, the jobs %j fail because others wait for them',
  ([order, fail, expected]) => {
    const random = seeded(1);
    const producer = jobs.main({ ...jobs.defaults, order, fail }, random) as OperationGenerator<JobsOps>;
    const value = ['a', 'b', 'b', 'b', 'b'].map((group, i) => ({ id: `j${i}`, group, url: '' }));
    const add = { f: 'add', key: 'j0', value } as const;
    producer.replay?.(add, { process: 0, node: 'n1', time: 0, random });
    producer.observe?.({ ...add, process: 0, type: 'ok', value: undefined });
    expect(value.map(({ id }) => id).filter((id) => producer.answer?.(id, random)?.fails)).toEqual(expected);
  },
);
