import { expect, test, vi } from 'vitest';
import { membersOf } from '../../../../harness/drive/faults/members.ts';
import { type Members, type Node, NotApplied, type Runtime } from '../../../../harness/index.ts';
import { formChooser } from '../../../../harness/support/choose-form.ts';
import { realTime } from '../../../../harness/support/time-real.ts';
import counter from '../../../../workloads/counter.ts';
import register from '../../../../workloads/register.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testFailover } from '../../../shared/testing/failover.ts';
import { invocation, testCluster } from '../../../../harness/provision/testing/test-cluster.ts';
import { testSessionTokens } from '../../../shared/testing/sessions.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import { testWatches } from '../../../shared/testing/watches.ts';
import { withClient } from '../connection.ts';
import { SCRATCH } from '../random-commands/scratch-collection.ts';
import system from '../system.ts';
import { traitsOf } from '../../../../harness/traits.ts';

/**
 * Defines the tests for a MongoDB replica set on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function mongodbConformance(runtime: Runtime, { thorough }: { readonly thorough: boolean }): void {
  const mongodb = testCluster(system, runtime, { workload: 'counter' });
  testWorkloads(mongodb, { hasQueue: false });
  if (!thorough) return;
  testForms(mongodb);
  test('all members have the same valid data', async () => {
    const verify = () => system.verify?.(mongodb.nodes, mongodb.context(), 'counter');
    expect(await vi.waitFor(verify, { timeout: 30_000, interval: 1000 })).toBe('counters on n1, n2, n3');
  });
  testWatches(mongodb, 'all');
  testSessionTokens(mongodb);
  testFailover(mongodb, 'own');

  test('without a majority, a write was not applied, or its outcome is unknown', async () => {
    const { node: primary } = await mongodb.leader();
    const others = mongodb.nodes.map(({ name }) => name).filter((name) => name !== primary);
    const client = await mongodb.openClient(register, primary);
    await client.write(invocation('m', 1));
    for (const name of others) await mongodb.node(name).kill();
    await expect(client.write(invocation('m', 2))).rejects.not.toBeInstanceOf(NotApplied);
    await expect(client.write(invocation('m', 3))).rejects.toBeInstanceOf(NotApplied);
  });

  test('a primary that was removed returns with empty data, at first without a vote', async () => {
    const settings = { options: {}, bug: undefined, runtime: runtime.name };
    const members = membersOf(
      { system, settings, traits: traitsOf(settings.runtime, system), time: realTime() },
      mongodb.nodes,
    ) as Members;
    const removed = mongodb.node((await mongodb.leader()).node);
    const other = mongodb.nodes.find((node) => node !== removed) as Node;
    await (await mongodb.openClient(register, removed.name)).write(invocation('j', 1));
    const roles = async (): Promise<Record<string, string>> =>
      Object.fromEntries((await members.list(other)).map(({ node, role }) => [node, role]));
    const all = await roles();
    // The removal fails until the other node has been elected primary.
    await vi.waitFor(() => members.remove(removed, other), { timeout: 20_000, interval: 250 });
    const { [removed.name]: _, ...others } = all;
    expect(await roles()).toEqual(others);
    await members.join(removed, 'learner');
    expect(await roles()).toEqual({ ...all, [removed.name]: 'learner' });
    await members.join(removed, 'voter');
    expect(await roles()).toEqual(all);
    const own = await mongodb.openClient(register, removed.name, { reads: 'own' });
    expect(await own.read(invocation('j', undefined))).toBe(1);
  });
}

/** Defines the tests of random commands, and of documents that clients find through a unique secondary index. */
export function secondaryKey(runtime: Runtime): void {
  const options = { 'key-field': 'key', transactions: 'majority', 'random-commands': 'on' };
  const mongodb = testCluster(system, runtime, { size: 1, workload: 'counter', options });

  test('random commands have the right results, and a stray document is noticed', async () => {
    const verify = async () => system.verify?.(mongodb.nodes, mongodb.context(), 'counter');
    expect(await verify()).toContain('random commands (1 of');
    await withClient(mongodb.node('n1'), mongodb.context(), 10_000, async (client) => {
      const db = client.db(SCRATCH);
      for await (const { name } of db.listCollections({ name: /^c\d/ }))
        await db.collection(name).insertOne({ t: new Date(0) });
    });
    await expect(verify()).rejects.toThrow('the final read at n1');
  });

  test('concurrent additions in all forms create a single document for each key', async () => {
    const { forms = [] } = mongodb.context().settings;
    const enabled = forms.filter((name) => name !== 'abort');
    const client = await mongodb.openClient(counter, 'n1');
    const others = await Promise.all([1, 2, 3].map(() => mongodb.openClient(counter, 'n1')));
    for (let round = 0; round < 20; round++) {
      const outcomes = await Promise.allSettled(
        others.map((one, i) =>
          one.add({ ...invocation(`c${round}`, 1), form: formChooser(enabled, 3 * round + i, () => {}) }),
        ),
      );
      for (const outcome of outcomes)
        if (outcome.status === 'rejected') expect(outcome.reason).toBeInstanceOf(NotApplied);
      const { length } = outcomes.filter(({ status }) => status === 'fulfilled');
      expect([length > 0, await client.read(invocation(`c${round}`, undefined))]).toEqual([true, length]);
    }
  });
}
