import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import lock from '../../../../workloads/lock.ts';
import { call, expectRegister, expectSet } from '../../../shared/testing/single-key.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for Nomad on the given runtime. */
export function nomadConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime);

  test('registers, sets and locks work through several nodes', { timeout: 300_000 }, async () => {
    await expectRegister(product);
    await expectSet(product);
    const [one, other] = [await product.openClient(lock, 'n1'), await product.openClient(lock, 'n2')];
    expect(await one.acquire(call())).toEqual([expect.any(Number), 10_000]);
    expect(await other.acquire(call())).toBe(false);
    expect(await one.use(call(null))).toBe(true);
    expect(await one.release(call(null))).toBe(true);
    expect(await other.acquire(call())).not.toBe(false);
  });
}
