import { expect } from 'vitest';
import set from '../../../workloads/set.ts';
import { testInstalled } from '../testing/installed.ts';
import system from './system.ts';

testInstalled(system, ['temporal'], 'signals survive a crash', async (product, call) => {
  const client = await product.openClient(set, 'n1');
  expect(await client.read(call())).toEqual([]);
  for (const element of [5, 2]) await client.add(call(element));
  const node = product.node('n1');
  await node.kill();
  await node.start();
  await product.waitUntilReady(node);
  expect(await (await product.openClient(set, 'n1')).read(call())).toEqual([5, 2]);
});
