import type { MicroOperation } from 'knossos-js';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import {
  type Client,
  type Cluster,
  type Leader,
  type Member,
  type Members,
  type Node,
  NotApplied,
  type Runtime,
  type Settings,
} from '../../../../harness/index.ts';
import { invocation as call } from '../../../../harness/provision/testing/test-cluster.ts';
import { membersOf } from '../../../../harness/drive/faults/members.ts';
import { faultContexts } from '../../../../nemesis/testing/fault-context.ts';
import membership from '../../../../nemesis/membership.ts';
import { realTime } from '../../../../harness/support/time-real.ts';
import type { BankOps } from '../../../../workloads/bank.ts';
import type { CounterOps } from '../../../../workloads/counter.ts';
import type { ListAppendOps } from '../../../../workloads/list-append.ts';
import type { QueueOps } from '../../../../workloads/queue.ts';
import type { RegisterOps } from '../../../../workloads/register.ts';
import type { SetOps } from '../../../../workloads/set.ts';
import type { LeaseOps } from '../../../../workloads/lease.ts';
import type { UniqueIdsOps } from '../../../../workloads/unique-ids.ts';
import { leaseClient } from '../lease.ts';
import {
  bankClient,
  counterClient,
  listAppendClient,
  registerClient,
  setClient,
  uniqueIdsClient,
} from '../clients.ts';
import { queueClient } from '../queue.ts';
import system from '../system.ts';
import { testFolder } from '../../../../harness/support/testing/test-folder.ts';
import { traitsOf } from '../../../../harness/traits.ts';

const names = ['n1', 'n2', 'n3'];
const time = realTime();

/** Defines the tests for etcd and its clients on the given runtime. */
export function etcdConformance(runtime: Runtime): void {
  const settingsOf = (reads: string): Settings => ({
    options: { reads, version: '3.4.23' },
    bug: undefined,
    runtime: runtime.name,
  });
  const settings = settingsOf('linearizable');
  const context = () => ({ settings, time, signal: new AbortController().signal });

  const folder = testFolder('etcd');
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await runtime.provision(
      {
        run: `etcd-conformance-${process.pid}`,
        folder,
        nodes: names,
        ports: system.ports,
        recipe: (self: Member, members: readonly Member[]) => system.recipe(self, members, settings),
        log: () => undefined,
      },
      new AbortController().signal,
    );
  });
  beforeEach(async () => {
    await cluster.network.setCuts([]);
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await Promise.all(cluster.nodes.map(ready));
  });
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
  });

  test('a value written through one node is read through another', async () => {
    const [one, other] = await Promise.all([registers('n1'), registers('n2')]);
    expect(await other.read(call('a'))).toBe(null);
    await one.write(call('a', 1));
    expect(await other.read(call('a'))).toBe(1);
    expect(await one.read(call('b'))).toBe(null);
  });

  test('a compare-and-set returns whether the register had the expected value', async () => {
    const one = await registers('n1');
    expect(await one.cas(call('c', [1, 2] as const))).toBe(false);
    await one.write(call('c', 1));
    expect(await one.cas(call('c', [1, 2] as const))).toBe(true);
    expect(await one.cas(call('c', [1, 3] as const))).toBe(false);
    expect(await one.read(call('c'))).toBe(2);
  });

  test('a set contains its elements, and none of a set whose name has the same prefix', async () => {
    const one = await sets('n1');
    for (const value of [3, 1, 10]) await one.add(call('s1', value));
    await one.add(call('s10', 4));
    const other = await sets('n3');
    expect((await other.read(call('s1'))).toSorted((a, b) => a - b)).toEqual([1, 3, 10]);
    expect(await other.read(call('s2'))).toEqual([]);
  });

  test('a transaction over several lists is atomic, and reads its own appends', async () => {
    const one = await lists('n1');
    const txn = (...steps: MicroOperation[]) => one.txn(call('', steps));
    expect(await txn(['append', 'l1', 1], ['r', 'l1', null], ['r', 'l2', null])).toEqual([
      ['append', 'l1', 1],
      ['r', 'l1', [1]],
      ['r', 'l2', []],
    ]);
    await Promise.all(
      [2, 3, 4].map(async (element) => {
        const other = await lists(`n${element - 1}`);
        await other.txn(
          call('', [
            ['append', 'l1', element],
            ['append', 'l2', element],
          ] as MicroOperation[]),
        );
      }),
    );
    const [l1, l2] = (await txn(['r', 'l1', null], ['r', 'l2', null])).map(([, , list]) => list as number[]);
    expect(l1).toHaveLength(4);
    // Each transaction appended to both lists, so the elements must be in the same order in both.
    expect(l2).toEqual(l1?.slice(1));
  });

  test('a key exists while its lease is renewed, and is deleted soon after', async () => {
    const [owner, other] = [await leases('n1'), await leases('n2')];
    const ms = await owner.grant(call('renewed', 1000));
    expect(ms).toBeGreaterThanOrEqual(1000);
    const end = Date.now() + 1.5 * ms;
    while (Date.now() < end) {
      expect(await owner.renew(call('renewed'))).toBe(ms);
      expect(await other.list(call(''))).toEqual(['renewed']);
      await new Promise((resolve) => setTimeout(resolve, ms / 5));
    }
    // Another client must be able to renew the lease, because Labrys may replace a process's client at any time.
    expect(await other.renew(call('renewed'))).toBe(ms);
    await until(async () => (await other.settled(call(''))).length === 0);
    expect(await owner.renew(call('renewed'))).toBe(false);
  });

  test('a counter is the sum of all increments through all nodes', async () => {
    const all = await Promise.all(names.map((name) => counters(name)));
    expect(await all[0]?.read(call('c'))).toBe(0);
    await Promise.all(all.map((one, i) => one.add(call('c', i + 1))));
    await all[1]?.add(call('c', -2));
    expect(await all[2]?.read(call('c'))).toBe(4);
  });

  test('a transfer requires a sufficient balance, and preserves the total', async () => {
    const [one, other] = await Promise.all([banks('n1'), banks('n2')]);
    expect(await one.read(call('b', 3))).toEqual([20, 20, 20]);
    expect(await one.transfer(call('b', [0, 2, 21] as const))).toBe(false);
    const both = [
      one.transfer(call('b', [0, 2, 15] as const)),
      other.transfer(call('b', [0, 1, 15] as const)),
    ];
    expect((await Promise.all(both)).toSorted()).toEqual([false, true]);
    const balances = await other.read(call('b', 3));
    expect(balances[0]).toBe(5);
    expect(balances.reduce((sum, balance) => sum + balance)).toBe(60);
  });

  test('elements are dequeued once and in FIFO order, through any node', async () => {
    const all = await Promise.all(names.map((name) => queues(name)));
    const [one, other, third] = all as [Client<QueueOps>, Client<QueueOps>, Client<QueueOps>];
    for (const element of [7, 5, 11]) await one.enqueue(call('q', element));
    expect(await other.dequeue(call('q'))).toBe(7);
    const rest = await Promise.all([one.dequeue(call('q')), third.dequeue(call('q'))]);
    expect(rest.toSorted()).toEqual([11, 5]);
    expect(await other.dequeue(call('q'))).toBe(null);
  });

  test('ids are unique across nodes', async () => {
    const all = await Promise.all(names.map((name) => ids(name)));
    const generated = await Promise.all([...all, ...all].map((one) => one.generate(call(''))));
    expect(new Set(generated).size).toBe(6);
  });

  test('a killed leader is replaced in a later term, and restarts with its data', async () => {
    const before = await leader();
    const one = await registers(before.node);
    await one.write(call('k', 7));
    await named(before.node).kill();
    const after = await until(async () => (await leaders()).find(({ node }) => node !== before.node));
    expect(after.term).toBeGreaterThan(before.term ?? Infinity);
    await expect(one.write(call('k', 8))).rejects.toThrow(Error);
    await expect((await registers(before.node)).write(call('k', 9))).rejects.toBeInstanceOf(NotApplied);
    await named(before.node).start();
    await ready(named(before.node));
    expect(await (await registers(before.node)).read(call('k'))).toBe(7);
  });

  test('an isolated leader is replaced; it then serves serializable reads, but no linearizable ones', async () => {
    const old = await leader();
    const [other] = names.filter((name) => name !== old.node) as [string];
    const atMajority = await registers(other);
    await atMajority.write(call('p', 1));
    await cluster.network.setCuts(
      names.flatMap((name) =>
        name === old.node
          ? []
          : [
              { from: name, to: old.node },
              { from: old.node, to: name },
            ],
      ),
    );
    await until(async () => (await leaders()).find(({ node }) => node !== old.node));
    await until(() =>
      atMajority.write(call('p', 2)).then(
        () => true,
        () => false,
      ),
    );
    const weak = await registers(old.node, 'serializable');
    expect(await weak.read(call('p'))).toBe(1);
    const strong = await registers(old.node);
    await expect(strong.read({ ...call('p'), signal: AbortSignal.timeout(1500) })).rejects.toThrow('aborted');
    await cluster.network.setCuts([]);
    expect(await until(() => strong.read(call('p')).catch(() => undefined))).toBe(2);
  });

  test('a member is removed with its data, and rejoins as a learner before it becomes a voter', async () => {
    const members = membersOf(
      { system, settings, traits: traitsOf(settings.runtime, system), time },
      cluster.nodes,
    ) as Members;
    const testbed = {
      cluster,
      time,
      members,
      restart: (node: Node) => node.start(),
      [Symbol.asyncDispose]: async () => {},
    };
    const memberIds = async (at: string): Promise<Record<string, string>> =>
      Object.fromEntries((await members.list(named(at))).map(({ node, id }) => [node, id]));
    const before = await memberIds('n1');
    // etcd rejects membership changes until all members have been connected for five seconds. The fault keeps retrying
    // for longer than that.
    const { evidence, nodes, heal } = await membership.inject(faultContexts(testbed).context(1), 'learner');
    expect(evidence).toEqual({
      outcome: 'confirmed',
      how: expect.stringMatching(/^n\d no longer lists n\d; its members are n\d n\d/),
    });
    const [removed = ''] = nodes;
    const [at = ''] = names.filter((name) => name !== removed);
    const one = await registers(at);
    const canWrite = (): Promise<boolean> =>
      one.write(call('m', 2)).then(
        () => true,
        () => false,
      );
    // The remaining nodes may have to elect a leader before they accept writes.
    await until(canWrite);
    expect(await heal()).toEqual({
      outcome: 'confirmed',
      how: expect.stringContaining(`once again lists ${removed}`),
    });
    const voters = (await members.list(named(at))).filter(({ role }) => role === 'voter');
    expect(voters.map(({ node }) => node).toSorted()).toEqual(names);
    const after = await memberIds(removed);
    expect(after[removed]).not.toBe(before[removed]);
    expect({ ...after, [removed]: '' }).toEqual({ ...before, [removed]: '' });
    expect(await (await registers(removed)).read(call('m'))).toBe(2);
    // Adding a node to the cluster has no effect if the node is already a voter and is ready.
    await members.join(named(removed), 'voter');
    expect(await memberIds(removed)).toEqual(after);
  });

  test('each admin operation takes effect, and describes it', async () => {
    const one = await registers('n1');
    for (const value of [1, 2, 3]) await one.write(call('adm', value));
    const run = async (operation: string, at: string): Promise<string> =>
      (await system.admin?.[operation]?.run(named(at), context())) ?? 'nothing';
    expect(await run('compact', 'n2')).toMatch(/^n2 has discarded all revisions up to \d+$/);
    expect(await run('defragment', 'n3')).toMatch(
      /^n3 has replaced its database file: \d+ bytes before, \d+ after$/,
    );
    expect(await run('snapshot', 'n1')).toMatch(/^snapshot of n1: \d{4,} bytes, checksum correct$/);
    const old = await leader();
    expect(await run('move-leader', old.node)).toMatch(
      new RegExp(`^${old.node} reports n\\d as the leader$`),
    );
    await expect(run('move-leader', old.node)).rejects.toThrow(`${old.node} is not the leader`);
    expect(await one.read(call('adm'))).toBe(3);
  });

  test('a paused cluster reports no leader, and continues with its data when resumed', async () => {
    const one = await registers('n1');
    await one.write(call('z', 5));
    await Promise.all(cluster.nodes.map((node) => node.pause()));
    expect(await leaders()).toEqual([]);
    await Promise.all(cluster.nodes.map((node) => node.resume()));
    expect(await until(() => one.read(call('z')).catch(() => undefined))).toBe(5);
  });

  const named = (name: string): Node => cluster.nodes.find((node) => node.name === name) as Node;
  const leaders = async (): Promise<readonly Leader[]> =>
    (await system.leaders?.(cluster.nodes, context())) ?? [];
  const leader = (): Promise<Leader> => until(async () => (await leaders())[0]);
  const ready = (node: Node): Promise<true> =>
    until(() =>
      system.ready(node, context()).then(
        () => true as const,
        () => undefined,
      ),
    );

  async function registers(name: string, reads = 'linearizable'): Promise<Required<Client<RegisterOps>>> {
    return (await registerClient.open(connection(name, reads))) as unknown as Required<Client<RegisterOps>>;
  }
  async function lists(name: string): Promise<Client<ListAppendOps>> {
    return (await listAppendClient.open(
      connection(name, 'linearizable'),
    )) as unknown as Client<ListAppendOps>;
  }
  async function counters(name: string): Promise<Client<CounterOps>> {
    return (await counterClient.open(connection(name, 'linearizable'))) as unknown as Client<CounterOps>;
  }
  async function banks(name: string): Promise<Client<BankOps>> {
    return (await bankClient.open(connection(name, 'linearizable'))) as unknown as Client<BankOps>;
  }
  async function queues(name: string): Promise<Client<QueueOps>> {
    return (await queueClient.open(connection(name, 'linearizable'))) as unknown as Client<QueueOps>;
  }
  async function ids(name: string): Promise<Client<UniqueIdsOps>> {
    return (await uniqueIdsClient.open(connection(name, 'linearizable'))) as unknown as Client<UniqueIdsOps>;
  }
  async function leases(name: string): Promise<Client<LeaseOps>> {
    return (await leaseClient.open(connection(name, 'linearizable'))) as unknown as Client<LeaseOps>;
  }
  async function sets(name: string): Promise<Client<SetOps>> {
    return (await setClient.open(connection(name, 'linearizable'))) as unknown as Client<SetOps>;
  }
  const connection = (name: string, reads: string) => ({
    node: named(name),
    nodes: cluster.nodes,
    process: 0,
    settings: settingsOf(reads),
    time,
  });
}

/** Calls `poll` repeatedly until it returns something other than `undefined` or `false`. */
async function until<T>(poll: () => Promise<T | undefined | false>): Promise<T> {
  for (let attempt = 0; attempt < 200; attempt++) {
    const result = await poll();
    if (result !== undefined && result !== false) return result;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error('the condition did not become true');
}
