import { test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import { expectRegister, expectSet } from '../../../shared/testing/single-key.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for Vault on the given runtime. */
export function vaultConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime);

  test('registers and sets work through a node that was restarted', { timeout: 300_000 }, async () => {
    const node = product.node('n2');
    await node.kill();
    await node.start();
    await product.waitUntilReady(node);
    await expectRegister(product);
    await expectSet(product);
  });
}
