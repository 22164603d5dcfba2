import { expect } from 'vitest';
import lock from '../../../workloads/lock.ts';
import { expectRegister, expectSet, testInstalled } from '../testing/installed.ts';
import system from './system.ts';

testInstalled(
  system,
  ['nomad'],
  'registers, sets and locks work through several nodes',
  async (product, call) => {
    await expectRegister(product, call);
    await expectSet(product, call);
    const [one, other] = [await product.openClient(lock, 'n1'), await product.openClient(lock, 'n2')];
    expect(await one.acquire(call())).toEqual([expect.any(Number), 10_000]);
    expect(await other.acquire(call())).toBe(false);
    expect(await one.use(call(null))).toBe(true);
    expect(await one.release(call(null))).toBe(true);
    expect(await other.acquire(call())).not.toBe(false);
  },
);
