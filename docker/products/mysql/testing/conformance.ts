import { expect, test } from 'vitest';
import { NotApplied, type Runtime } from '../../../../harness/index.ts';
import counter from '../../../../workloads/counter.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { call, expectRegister, expectSet } from '../../../shared/testing/single-key.ts';
import { testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import {
  checkScratchTables,
  changeScratchTables,
} from '../../../shared/mysql/random-commands/scratch-tables.ts';
import { connectTo } from '../../../shared/mysql/mysql-session.ts';
import { ADMIN } from '../clients.ts';
import system from '../system.ts';

/** Defines the tests for MySQL on the given runtime. */
export function mysqlConformance(runtime: Runtime): void {
  const product = testCluster(system, runtime, {
    workload: 'bank',
    options: { mode: 'multi-primary', consistency: 'before', constraints: 'triggers' },
  });

  testForms(product);

  test('all servers have the same intact data', { timeout: 120_000 }, async () => {
    expect(await system.verify?.(product.nodes, product.context(), 'bank')).toBe('accounts on n1, n2, n3');
  });

  test(
    'scratch tables reveal a snapshot that changes, and a row that is not in their model',
    { timeout: 120_000 },
    async () => {
      const context = product.context();
      const { signal } = context;
      using sessions = new DisposableStack();
      const admin = { ...ADMIN, account: { ...ADMIN.account, database: 'test' } };
      const open = async () =>
        sessions.adopt(
          await connectTo(admin, product.node('n1'), { options: { isolation: 'read-committed' } }, signal),
          (one) => one.close(),
        );
      const [writer, reader] = [await open(), await open()];
      await expect(changeScratchTables(writer, reader, 60_000, context)).rejects.toThrow(
        'an old snapshot found',
      );
      const [name] = await checkScratchTables(reader, 'n1', signal);
      await writer.query(`INSERT INTO ${name} (id, amount) VALUES (-1, 0)`, [], signal);
      await expect(checkScratchTables(reader, 'n1', signal)).rejects.toThrow(
        'does not have the values that were committed',
      );
    },
  );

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
