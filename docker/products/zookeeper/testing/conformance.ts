import { expect, test } from 'vitest';
import { NotApplied, type Runtime, Violation } from '../../../../harness/index.ts';
import counter from '../../../../workloads/counter.ts';
import queue from '../../../../workloads/queue.ts';
import register from '../../../../workloads/register.ts';
import set from '../../../../workloads/set.ts';
import uniqueIds from '../../../../workloads/unique-ids.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testStoredData } from '../../../shared/testing/stored-data.ts';
import { testSessionTokens } from '../../../shared/testing/sessions.ts';
import { testWatches } from '../../../shared/testing/watches.ts';
import { checkScratchTrees, createScratchTrees } from '../random-commands/random-commands.ts';
import { getChildren, setData } from '../requests.ts';
import { Session } from '../session.ts';
import system from '../system.ts';

/**
 * Defines the tests for ZooKeeper on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function zookeeperConformance(runtime: Runtime, { thorough }: { readonly thorough: boolean }): void {
  const zookeeper = testCluster(system, runtime, { options: { ballast: '1000' } });
  if (thorough) testForms(zookeeper);
  if (thorough) testWatches(zookeeper, 'coalesced');
  if (thorough) testSessionTokens(zookeeper, { reads: 'local' });
  testStoredData(
    zookeeper,
    ['bulk-change', 'bulk-change', 'bulk-change'],
    [
      [
        /the filler key ballast-10000007 is 0 at n1, but should be 3007/,
        async (leader) => {
          const session = await Session.open(leader.address('client'), 10_000);
          const set = (data: string) =>
            setData(session, '/ballast0/ballast-10000007', data, -1, zookeeper.context().signal);
          await set('0');
          return () => set('3007').then(() => session.close());
        },
      ],
    ],
  );

  test('random commands agree with their model, unless somebody else changes the scratch znodes', async () => {
    const plain = zookeeper.context();
    const context = { ...plain, settings: { ...plain.settings, options: { 'random-commands': 'on' } } };
    await createScratchTrees(zookeeper.nodes, context);
    await checkScratchTrees(zookeeper.nodes, context);
    const session = await Session.open(zookeeper.node('n1').address('client'), 10_000);
    const damage = async (): Promise<void> => {
      for (const name of await getChildren(session, '/', context.signal))
        if (name.startsWith('scratch-')) await setData(session, `/${name}`, 'stray', -1, context.signal);
    };
    await damage();
    await expect(checkScratchTrees(zookeeper.nodes, context)).rejects.toThrow(
      /at n1, reading gives .*"stray"/,
    );
    // A wrong result during the setup does not fail the setup, and is reported by the check. The signal is aborted, so the
    // check cannot find anything by itself. The setup may overwrite the damage before it looks, and is then repeated.
    await until(async () => {
      const setup = createScratchTrees(zookeeper.nodes, context).then(() => true);
      while (!(await Promise.race([setup, damage()])));
      const check = checkScratchTrees(zookeeper.nodes, { ...context, signal: AbortSignal.abort() });
      return await check.then(
        () => false,
        (error: unknown) => error instanceof Violation,
      );
    });
    session.close();
  });

  test('each data type works through several nodes', async () => {
    const [one, other] = await Promise.all([
      zookeeper.openClient(register, 'n1'),
      zookeeper.openClient(register, 'n2'),
    ]);
    expect(await other.read(invocation('a'))).toBe(null);
    expect(await one.cas(invocation('a', [1, 2] as const))).toBe(false);
    await one.write(invocation('a', 1));
    expect(await other.cas(invocation('a', [1, 2] as const))).toBe(true);
    expect(await one.cas(invocation('a', [1, 3] as const))).toBe(false);
    await other.write(invocation('a', 4));
    expect(await one.read(invocation('a'))).toBe(4);

    const elements = await zookeeper.openClient(set, 'n2');
    for (const value of [3, 1, 10]) await elements.add(invocation('s1', value));
    await elements.add(invocation('s10', 4));
    expect((await elements.read(invocation('s1'))).toSorted((a, b) => a - b)).toEqual([1, 3, 10]);

    const sums = await Promise.all(['n1', 'n2', 'n3'].map((name) => zookeeper.openClient(counter, name)));
    expect(await sums[0]?.read(invocation('c'))).toBe(0);
    await Promise.all(sums.map((sum) => sum.add(invocation('c', 5))));
    expect(await sums[0]?.read(invocation('c'))).toBe(15);

    const jobs = await zookeeper.openClient(queue, 'n3');
    for (const element of [7, 5]) await jobs.enqueue(invocation('q', element));
    for (const next of [7, 5, null]) expect(await jobs.dequeue(invocation('q'))).toBe(next);

    const ids = await Promise.all(['n1', 'n2', 'n3'].map((name) => zookeeper.openClient(uniqueIds, name)));
    const generated = await Promise.all(ids.map((client) => client.generate(invocation(''))));
    expect(new Set(generated).size).toBe(3);
  });

  if (thorough)
    test('a partitioned server answers local reads with stale data, and none that need a sync', async () => {
      const { node: leader } = await zookeeper.leader();
      const names = zookeeper.nodes.map(({ name }) => name);
      const behind = names.find((name) => name !== leader) as string;
      const one = await zookeeper.openClient(register, leader);
      const local = await zookeeper.openClient(register, behind, { reads: 'local' });
      const synced = await zookeeper.openClient(register, behind);
      await one.write(invocation('p', 1));
      // These reads open both sessions in advance, because a partitioned server does not accept new sessions.
      expect(await synced.read(invocation('p'))).toBe(1);
      expect(await local.read(invocation('p'))).toBe(1);
      await zookeeper.partition(
        [behind],
        names.filter((name) => name !== behind),
      );
      await one.write(invocation('p', 2));
      expect(await local.read(invocation('p'))).toBe(1);
      await expect(synced.read(invocation('p'))).rejects.toThrow(Error);
      await zookeeper.heal();
      expect(await until(() => synced.read(invocation('p')).catch(() => undefined))).toBe(2);
    });

  if (thorough)
    test('a killed leader is replaced in a later epoch, and its writes are preserved', async () => {
      const before = await zookeeper.leader();
      const one = await zookeeper.openClient(register, before.node);
      await one.write(invocation('k', 7));
      await zookeeper.node(before.node).kill();
      await expect(one.write(invocation('k', 8))).rejects.toThrow(Error);
      await expect(
        (await zookeeper.openClient(register, before.node)).write(invocation('k', 9)),
      ).rejects.toBeInstanceOf(NotApplied);
      const after = await until(async () =>
        (await zookeeper.leaders()).find(({ node }) => node !== before.node),
      );
      const other = await zookeeper.openClient(register, after.node);
      expect(await until(() => other.read(invocation('k')).catch(() => undefined))).toBe(7);
      // We read the epoch from the last zxid, which shows the new epoch only after a write.
      await other.write(invocation('k', 10));
      expect((await zookeeper.leader()).term).toBeGreaterThan(before.term as number);
    });
}
