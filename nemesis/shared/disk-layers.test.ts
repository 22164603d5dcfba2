import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { DiskFault, Node } from '../../harness/runtime.ts';
import { memoryTestbed } from '../testing/memory-testbed.ts';
import { diskOf, layeredDiskFault } from './disk-layers.ts';

const FAULTS: readonly DiskFault[] = [
  { error: 'EIO' },
  { error: 'ENOSPC' },
  { delayMs: 10 },
  { delayMs: 500 },
];

test('a disk fault lasts until it is removed, whichever other faults come and go', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(FAULTS.length - 1), { maxLength: 12 }), async (toggles) => {
      const node = memoryTestbed(1).nodes[0] as Node;
      const layers = FAULTS.map((fault) => layeredDiskFault('sync', fault));
      let newestFirst: number[] = [];
      for (const i of toggles) {
        const isActive = newestFirst.includes(i);
        await layers[i]?.[isActive ? 'remove' : 'add'](node);
        newestFirst = isActive ? newestFirst.filter((one) => one !== i) : [i, ...newestFirst];
        const { error, ms } = await diskOf(node).probe('sync');
        expect(error).toBe(newestFirst.flatMap((one) => FAULTS[one]?.error ?? [])[0]);
        expect(Math.floor(ms)).toBe(newestFirst.flatMap((one) => FAULTS[one]?.delayMs ?? [])[0] ?? 0);
        expect(await diskOf(node).probe('write')).not.toHaveProperty('error');
      }
    }),
  );
});
