import { expect, test } from 'vitest';
import { NotApplied, type Runtime, type System } from '../../../../harness/index.ts';
import { testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { realTime } from '../../../../harness/support/time-real.ts';
import sessions from '../../../../workloads/sessions.ts';
import { queryOnce } from '../../../shared/mysql/mysql-session.ts';
import { inSession, newSession, testSessionTokens } from '../../../shared/testing/sessions.ts';
import { ADMIN } from '../operator.ts';

/** Defines the tests for MySQL or MariaDB with asynchronous replication on the given runtime. */
export function replicasConformance(system: System, runtime: Runtime): void {
  const product = testCluster(system, runtime, { size: 3 });
  const settings = { options: {}, bug: undefined, runtime: runtime.name };
  const context = { settings, time: realTime(), signal: new AbortController().signal };
  testSessionTokens(product);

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

  test('a replica that restarts during a failover does not return to the old primary', async () => {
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
  });
}
