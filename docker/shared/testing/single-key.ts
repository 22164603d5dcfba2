import { expect } from 'vitest';
import register from '../../../workloads/register.ts';
import set from '../../../workloads/set.ts';
import { invocation, type RealTestCluster } from '../../../harness/provision/testing/test-cluster.ts';

/** Builds the argument for calling a client's operation, in tests that use only a single key. */
export const call = <Value = undefined>(value?: Value) => invocation('k', value, 30_000);

/**
 * Asserts that a value written through one node can be read through another. If `cas` is true, it also tests the
 * product's compare-and-set.
 */
export async function expectRegister(product: RealTestCluster, { cas = true } = {}): Promise<void> {
  const [one, other] = [await product.openClient(register, 'n1'), await product.openClient(register, 'n2')];
  expect(await other.read(call())).toBe(null);
  await one.write(call(1));
  expect(await other.read(call())).toBe(1);
  if (!cas) return;
  expect(await other.cas(call([1, 2] as const))).toBe(true);
  expect(await one.cas(call([1, 3] as const))).toBe(false);
  expect(await one.read(call())).toBe(2);
}

/** Adds an element through each node, and asserts that a read through the first node returns them all. */
export async function expectSet(product: RealTestCluster): Promise<void> {
  const reader = await product.openClient(set, 'n1');
  expect(await reader.read(call())).toEqual([]);
  const elements = product.nodes.map((_, i) => i + 1);
  for (const [i, { name }] of product.nodes.entries())
    await (await product.openClient(set, name)).add(call(elements[i]));
  expect((await reader.read(call())).toSorted((a, b) => a - b)).toEqual(elements);
}
