import { expect, test } from 'vitest';
import { NotApplied, type Runtime } from '../../../../harness/index.ts';
import counter from '../../../../workloads/counter.ts';
import { testForms } from '../../testing/forms.ts';
import { call, expectRegister, expectSet } from '../../testing/single-key.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/** Defines the tests for MySQL on the given runtime. */
export function mysqlConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime, {
    workload: 'bank',
    options: { mode: 'multi-primary', consistency: 'before', constraints: 'triggers' },
  });

  testForms(product);

  test('all servers have the same intact data', async () => {
    expect(await system.verify?.(product.nodes, product.context(), 'bank')).toBe('accounts on n1, n2, n3');
  });

  test(
    'registers and sets work through several nodes, and each conflict is known to have no effect',
    { timeout: 300_000 },
    async () => {
      await expectRegister(product);
      await expectSet(product);
      const nodes = [...product.nodes, ...product.nodes];
      const clients = await Promise.all(nodes.map(({ name }) => product.openClient(counter, name)));
      let added = 0;
      for (let round = 0; round < 20; round++)
        for (const result of await Promise.allSettled(clients.map(async (client) => client.add(call(1))))) {
          if (result.status === 'fulfilled') added++;
          else if (!(result.reason instanceof NotApplied)) throw result.reason;
        }
      expect(await clients[0]?.read(call())).toBe(added);
    },
  );
}
