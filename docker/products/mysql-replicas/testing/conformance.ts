import { expect, test } from 'vitest';
import { NotApplied, type Node, type Runtime, type System, type Time } from '../../../../harness/index.ts';
import { testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { realTime } from '../../../../harness/support/time-real.ts';
import sessions from '../../../../workloads/sessions.ts';
import { connectTo, queryOnce } from '../../../shared/mysql/mysql-session.ts';
import { inSession, newSession, testSessionTokens } from '../../../shared/testing/sessions.ts';
import { ADMIN } from '../operator.ts';

/**
 * Defines the tests for MySQL or MariaDB with asynchronous replication on the given runtime.
 *
 * @param failingDisks Whether to test a power failure as well. The runtime must have the capability `disk`.
 */
export function replicasConformance(system: System, runtime: Runtime, failingDisks = false): void {
  const product = testCluster(system, runtime, { size: 3, failingDisks });
  const settings = { options: {}, bug: undefined, runtime: runtime.name };
  const context = { settings, time: realTime(), signal: new AbortController().signal };
  testSessionTokens(product);

  test('the operator gives up on a server that does not answer, and repairs the others', async () => {
    const primary = product.node('n1');
    // The operator's deadlines expire five times as fast.
    const time: Time = { ...context.time, after: (ms, then) => context.time.after(ms / 5, then) };
    // A server cannot become read-only while a table is locked for writing.
    const holder = await connectTo(ADMIN, primary, settings, context.signal);
    try {
      await holder.query('LOCK TABLES test.registers WRITE', [], context.signal);
      await expect(system.admin?.['failover']?.run(primary, { ...context, time })).rejects.toThrow(/gave up/);
      for (const name of ['n2', 'n3']) await product.waitUntilReady(product.node(name));
    } finally {
      holder.close();
    }
    // The abandoned statement may still take effect, unless the server has noticed that its client is gone.
    const statements = 'SELECT 1 FROM information_schema.processlist WHERE info LIKE "SET GLOBAL%"';
    await until(async () => (await queryOnce(ADMIN, primary, statements, context)).length === 0);
    await system.repair?.(primary, context);
    expect(await product.leaders()).toEqual([{ node: 'n1' }]);
  });

  test('a failover loses a write everywhere, and only MariaDB takes its token for reached', async () => {
    const [one, other] = [await product.openClient(sessions, 'n1'), await product.openClient(sessions, 'n2')];
    const [unlucky, later] = [newSession(), newSession()];
    const failover = system.admin?.['failover']?.run(product.node('n1'), context);
    let written = 0;
    const writeOn = async (): Promise<void> => {
      for (; ; written++) await one.write(inSession(unlucky, 'lost', written + 1));
    };
    await expect(writeOn()).rejects.toThrow(Error);
    await failover;
    expect(await product.leaders()).toEqual([{ node: 'n2' }]);

    const kept = await other.read(inSession(later, 'lost'));
    expect(kept ?? 0).toBeLessThan(written);
    for (let value = (kept ?? 0) + 1; value <= written; value++)
      await other.write(inSession(later, 'later', value));
    expect(await until(() => one.read(inSession(later, 'later')).catch(() => undefined))).toBe(written);
    const answer = await one.read(inSession(unlucky, 'lost')).catch((error: unknown) => error);
    expect(answer).toEqual(system.name === 'mariadb-replicas' ? kept : expect.any(NotApplied));
  });

  test('servers that restart during a failover return neither to the old primary nor to its log', async () => {
    const replica = product.node('n3');
    const status = () => queryOnce(ADMIN, replica, 'SHOW REPLICA STATUS', context);
    // The operator pauses after it has stopped the replicas, so that the old primary gets ahead of them.
    const sleep = async (): Promise<void> => {
      const rows = await status();
      if (rows.every((row) => (row['Replica_IO_Running'] ?? row['Slave_IO_Running']) === 'No'))
        await replica.kill();
    };
    const failover = system.admin?.['failover']?.run(replica, {
      ...context,
      time: { ...context.time, sleep },
    });
    await expect(failover).rejects.toThrow(Error);
    await replica.start();
    expect(await until(() => status().catch(() => undefined))).toEqual([]);
    if (!failingDisks) return;

    // The old primary has been emptied, and has copied nothing yet. A power failure must not bring back its binary log,
    // because it would then skip the transactions in that log.
    const former = product.node('n2');
    await former.kill();
    await former.disk?.crash({ pages: 0, names: 0 });
    await former.start();
    for (const node of [replica, former])
      await until(async () =>
        system.repair?.(node, context).then(
          () => true,
          () => false,
        ),
      );
    await product.waitUntilReady(former);
    const rowsAt = (node: Node) =>
      queryOnce(ADMIN, node, 'SELECT * FROM test.registers ORDER BY name', context);
    expect(await rowsAt(former)).toEqual(await rowsAt(replica));
  });
}
