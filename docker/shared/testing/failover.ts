import { expect, test } from 'vitest';
import register from '../../../workloads/register.ts';
import { invocation, until, type RealTestCluster } from '../../../harness/provision/testing/test-cluster.ts';

/**
 * Defines tests of how a product behaves when its elected leader is isolated or killed.
 *
 * @param weakReads The value of the option `reads` that makes a node serve reads from its own data.
 */
export function testFailover(product: RealTestCluster, weakReads: string): void {
  const successorOf = (old: string): Promise<string> =>
    until(async () => (await product.leaders()).find(({ node }) => node !== old)?.node);

  test('an isolated leader is replaced, and answers only weak reads, which are stale', async () => {
    const { node: old } = await product.leader();
    const others = product.nodes.map(({ name }) => name).filter((name) => name !== old);
    const weak = await product.openClient(register, old, { reads: weakReads });
    const strong = await product.openClient(register, old);
    await strong.write(invocation('p', 1));
    expect(await weak.read(invocation('p'))).toBe(1);
    await product.partition([old], others);
    await (await product.openClient(register, await successorOf(old))).write(invocation('p', 2));
    expect(await weak.read(invocation('p'))).toBe(1);
    await expect(strong.read(invocation('p', undefined, 300))).rejects.toThrow(Error);
    await product.heal();
    expect(await until(() => strong.read(invocation('p')).catch(() => undefined))).toBe(2);
  });

  test('a killed leader is replaced, and restarts with its data', async () => {
    const { node: old } = await product.leader();
    await (await product.openClient(register, old)).write(invocation('k', 7));
    await product.node(old).kill();
    const other = await product.openClient(register, await successorOf(old));
    expect(await until(() => other.read(invocation('k')).catch(() => undefined))).toBe(7);
    await product.node(old).start();
    await product.waitUntilReady(product.node(old));
    expect(await (await product.openClient(register, old)).read(invocation('k'))).toBe(7);
  });
}
