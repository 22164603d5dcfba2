import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import set from '../../../../workloads/set.ts';
import { call } from '../../../shared/testing/single-key.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for Temporal on the given runtime. */
export function temporalConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime);

  test('signals survive a crash', { timeout: 300_000 }, async () => {
    const client = await product.openClient(set, 'n1');
    expect(await client.read(call())).toEqual([]);
    for (const element of [5, 2]) await client.add(call(element));
    const node = product.node('n1');
    await node.kill();
    await node.start();
    await product.waitUntilReady(node);
    expect(await (await product.openClient(set, 'n1')).read(call())).toEqual([5, 2]);
  });
}
