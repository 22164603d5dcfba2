import { expect, test } from 'vitest';
import { NotApplied, type Runtime } from '../../../../harness/index.ts';
import bank from '../../../../workloads/bank.ts';
import register from '../../../../workloads/register.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { ownServer, queryOnce } from '../../../shared/mysql/mysql-session.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import { GALERA } from '../clients.ts';
import system from '../system.ts';

/**
 * Defines the tests for Galera on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function galeraConformance(runtime: Runtime, { thorough }: { readonly thorough: boolean }): void {
  const galera = testCluster(system, runtime, { workload: 'bank', options: { constraints: 'triggers' } });

  // This test comes first, because the commands check every table that has rows, and only one table has the triggers.
  test(
    'after each maintenance command, the table agrees with its audit log on all servers',
    { timeout: 120_000 },
    async () => {
      await (await galera.openClient(bank, 'n3')).transfer(invocation('audited', [0, 1, 1] as const));
      for (const { run } of Object.values(system.admin ?? {}))
        expect(await run(galera.node('n2'), galera.context())).toContain('accounts:');
      expect(await system.verify?.(galera.nodes, galera.context(), 'bank')).toBe('accounts on n1, n2, n3');
    },
  );

  testWorkloads(galera);
  testForms(galera);
  if (!thorough) return;

  test.each(['COMMIT', 'a statement'])(
    'a transaction has no effect later if the server has refused %s',
    async (refused) => {
      const [node, context] = [galera.node('n1'), galera.context()];
      const { signal } = context;
      const reject = (which: string) =>
        queryOnce(GALERA, node, `SET GLOBAL wsrep_reject_queries = ${which}`, context, 10_000);
      const database = ownServer(GALERA, { ...context, node, nodes: galera.nodes, process: 0 });
      const read = `SELECT value FROM registers WHERE name = '${refused}'`;
      const transaction = database.transaction(async (query) => {
        await query('INSERT INTO registers (name, value) VALUES ($1, 1)', [refused]);
        await reject("'ALL'");
        if (refused !== 'COMMIT') await query(read);
      }, signal);
      await expect.soft(transaction).rejects.toThrow(NotApplied);
      await reject("'NONE'");
      expect(await database.transaction((query) => query(read), signal)).toEqual([]);
      database.close();
    },
  );

  test('a statement whose snapshot is out of date is a normal failure', async () => {
    const [node, context] = [galera.node('n1'), galera.context()];
    const database = ownServer(GALERA, { ...context, node, nodes: galera.nodes, process: 0 });
    const run = (sql: string) => database.write(sql, [], context.signal);
    const update = "UPDATE registers SET value = value + 1 WHERE name = 'outdated'";
    await run("INSERT INTO registers (name, value) VALUES ('outdated', 0)");
    await run('SET innodb_snapshot_isolation = ON');
    await run('START TRANSACTION WITH CONSISTENT SNAPSHOT');
    await queryOnce(GALERA, node, update, context, 10_000);
    await expect.soft(run(update)).rejects.toThrow(NotApplied);
    database.close();
  });

  test('a killed server continues from its last transaction, and gets those that it has missed', async () => {
    const one = await galera.openClient(register, 'n1');
    await one.write(invocation('k', 7));
    await galera.node('n3').kill();
    await until(() =>
      one.write(invocation('k', 8)).then(
        () => true,
        () => false,
      ),
    );
    await galera.node('n3').start();
    await galera.waitUntilReady(galera.node('n3'));
    const other = await galera.openClient(register, 'n3');
    expect(await other.read(invocation('k'))).toBe(8);
  });
}
