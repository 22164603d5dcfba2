import { expect } from 'vitest';
import lock from '../../../workloads/lock.ts';
import { expectRegister, expectSet, testInstalled } from '../testing/installed.ts';
import { until } from '../../../harness/provision/testing/test-cluster.ts';
import system from './system.ts';

testInstalled(
  system,
  ['kube-apiserver', 'etcd'],
  'objects work through several nodes, and only fencing stops the holder of an expired lease',
  async (product, call) => {
    await expectRegister(product, call);
    await expectSet(product, call);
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
