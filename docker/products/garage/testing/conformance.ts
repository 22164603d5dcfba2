import { test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import { expectRegister, expectSet } from '../../../shared/testing/single-key.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for Garage on the given runtime. */
export function garageConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime);

  test('registers and sets work through several nodes', { timeout: 300_000 }, async () => {
    await expectRegister(product, { cas: false });
    await expectSet(product);
  });
}
