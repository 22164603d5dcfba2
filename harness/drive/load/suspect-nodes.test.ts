import { expect, test } from 'vitest';
import { SuspectNodes } from './suspect-nodes.ts';
import { virtualTime } from '../testing/virtual-time.ts';

test('a node is suspect while it is cut off, and for half a second after a heal or a new role', async () => {
  const time = virtualTime();
  const suspects = new SuspectNodes(time);
  const after = async (ms: number): Promise<string> => {
    await time.sleep(ms);
    return ['n1', 'n2', 'n3'].filter((node) => suspects.has(node)).join();
  };
  const seen = await time.run(async () => {
    suspects.marked('fault', '', { nodes: ['n1'], details: { cuts: ['n1 n2'] } });
    suspects.marked('fault', '', { nodes: ['n3'], details: { leaves: 'dead' } });
    suspects.marked('role', '', { nodes: ['n1', 'n2'], details: { role: 'other' } });
    const during = [await after(400), await after(2000)];
    suspects.marked('heal', '', { nodes: ['n1', 'n3'] });
    return [...during, await after(400), await after(200)];
  });
  expect(seen).toEqual(['n1,n2', 'n1', 'n1,n3', '']);
});
