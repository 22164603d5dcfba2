import { expect, test } from 'vitest';
import type { Node } from '../../../harness/index.ts';
import bank from '../../../workloads/bank.ts';
import counter from '../../../workloads/counter.ts';
import listAppend from '../../../workloads/list-append.ts';
import queue from '../../../workloads/queue.ts';
import register from '../../../workloads/register.ts';
import set from '../../../workloads/set.ts';
import uniqueIds from '../../../workloads/unique-ids.ts';
import { invocation, type RealTestCluster } from '../../../harness/provision/testing/test-cluster.ts';

/**
 * Defines tests that exercise the product's client for every data type, connecting to several different nodes. Set
 * `hasQueue` to false if the product has no client for the workload `queue`.
 */
export function testWorkloads(product: RealTestCluster, { hasQueue = true } = {}): void {
  const last = () => (product.nodes.at(-1) as Node).name;

  test('each data type works through several nodes', async () => {
    const [one, other] = await Promise.all([
      product.openClient(register, 'n1'),
      product.openClient(register, 'n2'),
    ]);
    expect(await other.read(invocation('a'))).toBe(null);
    expect(await one.cas(invocation('a', [1, 2] as const))).toBe(false);
    await one.write(invocation('a', 1));
    expect(await other.cas(invocation('a', [1, 2] as const))).toBe(true);
    expect(await one.cas(invocation('a', [1, 3] as const))).toBe(false);
    expect(await one.read(invocation('a'))).toBe(2);

    const elements = await product.openClient(set, 'n2');
    for (const value of [3, 1, 10]) await elements.add(invocation('s1', value));
    expect((await elements.read(invocation('s1'))).toSorted((a, b) => a - b)).toEqual([1, 3, 10]);
    expect(await elements.read(invocation('s10'))).toEqual([]);

    const sums = await product.openClient(counter, last());
    expect(await sums.read(invocation('c'))).toBe(0);
    for (const value of [5, -2]) await sums.add(invocation('c', value));
    expect(await sums.read(invocation('c'))).toBe(3);

    const money = await product.openClient(bank, 'n1');
    expect(await money.transfer(invocation('b', [0, 2, 21] as const))).toBe(false);
    expect(await money.transfer(invocation('b', [0, 2, 20] as const))).toBe(true);
    expect(await money.read(invocation('b', 3))).toEqual([0, 20, 40]);

    if (hasQueue) {
      const jobs = await product.openClient(queue, last());
      for (const element of [7, 5]) await jobs.enqueue(invocation('q', element));
      for (const next of [7, 5, null]) expect(await jobs.dequeue(invocation('q'))).toBe(next);
    }

    const ids = await Promise.all(product.nodes.map(({ name }) => product.openClient(uniqueIds, name)));
    const generated = await Promise.all(ids.map((client) => client.generate(invocation(''))));
    expect(new Set(generated).size).toBe(product.nodes.length);
  });

  test('a transaction over several lists reads its own appends', async () => {
    const one = await product.openClient(listAppend, 'n1');
    const other = await product.openClient(listAppend, last());
    const steps = [
      ['append', 'l1', 1],
      ['r', 'l1', null],
      ['r', 'l2', null],
    ] as const;
    expect(await one.txn(invocation('', steps))).toEqual([
      ['append', 'l1', 1],
      ['r', 'l1', [1]],
      ['r', 'l2', []],
    ]);
    expect(await other.txn(invocation('', [['r', 'l1', null]] as const))).toEqual([['r', 'l1', [1]]]);
  });
}
