import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import register from '../../../../workloads/register.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/**
 * Defines the tests for Redis Cluster on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function redisClusterConformance(
  runtime: Runtime,
  { thorough }: { readonly thorough: boolean },
): void {
  const cluster = testCluster(system, runtime);

  testWorkloads(cluster);
  testForms(cluster);

  test('three nodes are primaries, and three are replicas', async () => {
    expect((await cluster.leaders()).map(({ node }) => node)).toEqual(['n1', 'n2', 'n3']);
  });

  if (thorough)
    test('an isolated primary accepts writes for a while, and they are lost when its replica takes over', async () => {
      const isolated = await cluster.openClient(register, 'n1');
      const others = cluster.nodes.map(({ name }) => name).filter((name) => name !== 'n1');
      await cluster.partition(['n1'], others);
      // About a third of these keys belong to n1. Writes to the other keys are redirected to their own primaries, which
      // the clients can still reach.
      const keys = Array.from({ length: 12 }, (_, i) => `p${i}`);
      for (const key of keys) await isolated.write(invocation(key, 1));
      await until(async () => (await cluster.leaders()).some(({ node }) => node === 'n4'));
      await cluster.heal();
      await Promise.all(cluster.nodes.map(cluster.waitUntilReady));
      const other = await cluster.openClient(register, 'n2');
      const read = await Promise.all(keys.map((key) => other.read(invocation(key))));
      expect(read).toContain(null);
      expect(read).toContain(1);
    });
}
