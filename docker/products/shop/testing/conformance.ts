import { expect, test } from 'vitest';
import type { Runtime } from '../../../../harness/index.ts';
import orders from '../../../../workloads/orders.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { connectTo } from '../../postgresql/connection.ts';
import { PostgresDatabase } from '../postgres-database.ts';
import system from '../system.ts';

/** Defines the tests for the shop application on the given runtime. */
export function shopConformance(runtime: Runtime): void {
  const shop = testCluster(system, runtime);

  test('orders are carried out, or cancelled at no cost, also after Redis has restarted', async () => {
    const client = await shop.openClient(orders, 'n2');
    const isFinished = (key: string, status: readonly unknown[]): Promise<unknown> =>
      until(async () => JSON.stringify(await client.status(invocation(key))) === JSON.stringify(status));
    await client.order(invocation('x1', [1, 1, 3]));
    await client.order(invocation('x2', [1, 0, 3]));
    await isFinished('x1', ['confirmed', 3, 3, 0]);
    await isFinished('x2', ['cancelled', 0, 0, 0]);
    await shop.node('n6').kill();
    await client.order(invocation('x3', [1, 1, 2]));
    await shop.node('n6').start();
    await isFinished('x3', ['confirmed', 2, 2, 0]);
    expect(await client.status(invocation('x4'))).toEqual(['unknown', 0, 0, 0]);
  });

  test('a transaction of a service’s previous process cannot commit after its successor has read', async () => {
    const [address, signal] = [shop.node('n5').address('sql'), AbortSignal.timeout(30_000)];
    const previous = await connectTo(address, 'repeatable read', signal);
    await previous.query("SET application_name = 'n9 previous'", [], signal);
    const late = previous.transaction(async (query) => {
      await query("INSERT INTO rows VALUES ('n9', 'unfinished', 'x1', '1')");
      expect(await new PostgresDatabase(address, 'n9').all('unfinished')).toEqual([]);
    }, signal);
    await expect(late).rejects.toThrow(/terminat|connection/i);
  });
}
