import { expect, test } from 'vitest';
import { NotApplied, type Runtime } from '../../../../harness/index.ts';
import log from '../../../../workloads/log.ts';
import queue from '../../../../workloads/queue.ts';
import register from '../../../../workloads/register.ts';
import uniqueIds from '../../../../workloads/unique-ids.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import system from '../system.ts';

/**
 * Tests NATS JetStream on a runtime.
 *
 * @param failingDisks also test what a power failure destroys. The runtime must have the capability `disk`.
 */
export function natsConformance(
  runtime: Runtime,
  { failingDisks }: { readonly failingDisks: boolean },
): void {
  // The version in Debian bookworm, whose base image the other tests use as well.
  const nats = testCluster(system, runtime, { options: { version: '2.9.10' }, failingDisks });

  test('each data type works through several nodes', async () => {
    const [one, other] = [await nats.openClient(register, 'n1'), await nats.openClient(register, 'n2')];
    expect(await other.read(invocation('a'))).toBe(null);
    expect(await one.cas(invocation('a', [1, 2] as const))).toBe(false);
    await one.write(invocation('a', 1));
    expect(await other.cas(invocation('a', [1, 2] as const))).toBe(true);
    expect(await one.read(invocation('a'))).toBe(2);

    const entries = await nats.openClient(log, 'n2');
    for (const entry of [3, 1, 10]) await entries.append(invocation('l1', entry));
    expect(await (await nats.openClient(log, 'n3')).read(invocation('l1'))).toEqual([3, 1, 10]);
    expect(await entries.read(invocation('l10'))).toEqual([]);

    const jobs = await nats.openClient(queue, 'n3');
    for (const element of [7, 5]) await jobs.enqueue(invocation('q', element));
    const others = await nats.openClient(queue, 'n1');
    expect(await others.dequeue(invocation('q'))).toBe(7);
    for (const next of [5, null]) expect(await jobs.dequeue(invocation('q'))).toBe(next);

    const ids = await nats.openClient(uniqueIds, 'n1');
    expect(await ids.generate(invocation(''))).toBeLessThan(await ids.generate(invocation('')));
  });

  test('an isolated replica acknowledges no write, while the others do', async () => {
    const { node: leader } = await nats.leader();
    const [replica = '', ...others] = nats.nodes.map(({ name }) => name).filter((name) => name !== leader);
    const one = await nats.openClient(register, leader);
    const isolated = await nats.openClient(register, replica);
    await one.write(invocation('b', 1));
    await nats.partition([replica], [leader, ...others]);
    await one.write(invocation('b', 2));
    await expect(isolated.write(invocation('b', 3, 500))).rejects.toThrow(Error);
  });

  test('a replica that has lost its leader answers no read', async () => {
    const { node: leader } = await nats.leader();
    const [replica = '', ...others] = nats.nodes.map(({ name }) => name).filter((name) => name !== leader);
    const isolated = await nats.openClient(log, replica);
    await nats.partition([replica], [leader, ...others]);
    // Until it notices the loss, nobody answers.
    const answer = await until(() =>
      isolated
        .read(invocation('r', undefined, 2000))
        .catch((error: Error) => error.message === 'only a replica answered' && 'refused'),
    );
    expect(answer).toBe('refused');
  });

  test('if there is no connection, the operation was not applied', async () => {
    await nats.node('n3').kill();
    const client = await nats.openClient(register, 'n3');
    await expect(client.write(invocation('c', 1))).rejects.toBeInstanceOf(NotApplied);
  });

  // The last test, because it destroys the stream.
  if (failingDisks)
    test('a power failure destroys acknowledged messages', async () => {
      const entries = await nats.openClient(log, 'n1');
      await entries.append(invocation('p', 1));
      expect(await entries.read(invocation('p'))).toEqual([1]);
      for (const node of nats.nodes) await node.kill();
      for (const { disk } of nats.nodes) await disk?.crash({ pages: 0, names: 1 });
      await Promise.all(nats.nodes.map((node) => node.start()));
      await Promise.all(nats.nodes.map(nats.waitUntilReady));
      const later = await nats.openClient(log, 'n1');
      expect(await until(() => later.read(invocation('p')).catch(() => undefined))).toEqual([]);
    });
}
