import { expect, test } from 'vitest';
import type { FaultContext } from '../../harness/fault.ts';
import { faultContexts } from '../testing/fault-context.ts';
import { memoryTestbed } from '../testing/memory-testbed.ts';
import duplicate from '../duplicate.ts';
import stutter from '../stutter.ts';

test('stutter is confirmed even if the node is paused most of the time', async () => {
  for (let seed = 0; seed < 60; seed++) {
    const { evidence, heal } = await stutter.inject(faultContexts(memoryTestbed(3)).context(seed), 'one');
    expect(evidence.outcome).toBe('confirmed');
    await heal();
  }
});

test('a link that is blocked for a moment, as by another fault, is measured again', async () => {
  const context = faultContexts(memoryTestbed(3)).context(1);
  let measurements = 0;
  const network: FaultContext['network'] = {
    ...context.network,
    measure: async (link, train) => {
      const result = await context.network.measure!(link, train);
      // The first three measurements are made before the fault is injected, and the next three afterwards.
      return ++measurements > 3 && measurements <= 6 ? { ...result, arrived: 0, corrupted: 0 } : result;
    },
  };
  const { evidence } = await duplicate.inject({ ...context, network }, 'all');
  expect(evidence.outcome).toBe('confirmed');
});
