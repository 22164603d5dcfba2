import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import lock from '../../../../workloads/lock.ts';
import { call, expectRegister, expectSet } from '../../../shared/testing/single-key.ts';
import { testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for the Kubernetes API server on the given runtime. */
export function kubernetesConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime);

  test(
    'objects work through several nodes, and only fencing stops the holder of an expired lease',
    { timeout: 300_000 },
    async () => {
      await expectRegister(product);
      await expectSet(product);
      const [old, successor] = [await product.openClient(lock, 'n1'), await product.openClient(lock, 'n2')];
      expect(await old.acquire(call())).toEqual([1, 2_000]);
      expect(await successor.acquire(call())).toBe(false);
      expect(await until(() => successor.acquire(call()))).toEqual([2, 2_000]);
      expect(await successor.use(call(2))).toBe(true);
      expect(await old.use(call(1))).toBe(false);
      expect(await old.release(call(1))).toBe(false);
      expect(await (await product.openClient(lock, 'n1', { fencing: 'no' })).use(call(1))).toBe(true);
    },
  );
}
