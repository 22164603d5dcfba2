import { expect, test } from 'vitest';
import type { Node } from '../../harness/runtime.ts';
import { faultContexts } from '../testing/fault-context.ts';
import { memoryTestbed } from '../testing/memory-testbed.ts';
import { restartAll } from './restart-all.ts';

/** Kills two nodes, of which n2 cannot become ready without n1. The first `failedStarts` starts of n1 end in an exit. */
async function killed(failedStarts: number) {
  const testbed = memoryTestbed(2);
  const { nodes, time } = testbed;
  for (const node of nodes) await node.kill();
  const waitedFor: string[] = [];
  const restart = async (node: Node): Promise<void> => {
    waitedFor.push(node.name);
    await node.start();
    if (node.name === 'n1' && failedStarts-- > 0) {
      await node.kill();
      throw new Error('it exited');
    }
    await time.sleep(60_000);
    if (nodes[0]?.current !== 'running') throw new Error('it did not become ready');
  };
  const context = { ...faultContexts(testbed).context(1), restart };
  return { attempt: () => restartAll(context, nodes), waitedFor };
}

test('while a node keeps exiting, the nodes that need it are waited for only in every other attempt', async () => {
  const { attempt, waitedFor } = await killed(Infinity);
  for (let i = 0; i < 3; i++) await expect(attempt()).rejects.toThrow('could not restart: n1: it exited');
  expect(waitedFor).toEqual(['n1', 'n2', 'n1', 'n1', 'n2']);
});

test('if that node stays up, they are waited for in the same attempt', async () => {
  const { attempt, waitedFor } = await killed(1);
  await expect(attempt()).rejects.toThrow('could not restart');
  expect(await attempt()).toMatchObject({ outcome: 'confirmed' });
  expect(waitedFor).toEqual(['n1', 'n2', 'n1', 'n2']);
});
