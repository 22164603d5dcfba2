import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { jetstream } from '@nats-io/jetstream';
import { expect, test } from 'vitest';
import { NotApplied, parseAddress, type Runtime } from '../../../../harness/index.ts';
import log from '../../../../workloads/log.ts';
import queue from '../../../../workloads/queue.ts';
import register from '../../../../workloads/register.ts';
import uniqueIds from '../../../../workloads/unique-ids.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';
import { connectTo, hadNoReceiver, Stream, STREAM, withClient } from '../connection.ts';
import { checkScratchStreams, createScratchStreams } from '../random-commands/random-commands.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testStoredData } from '../../../shared/testing/stored-data.ts';
import { testWatches } from '../../../shared/testing/watches.ts';
import system from '../system.ts';

/** We test the NATS version in Debian bookworm, because the other tests use the same base image. */
const options = { version: '2.9.10' };

/**
 * Repeats a read until the proxy has interfered with it, and returns the result or the error of that read as text. A read can fail
 * before that point, for example if a replica responds. The connection is always closed, because the proxy cannot stop while it is open.
 */
async function endOfRead(stream: Stream, subject: string, signal: AbortSignal, hasInterfered: () => boolean) {
  try {
    return await until(async () => {
      const end = await stream.all(subject, signal).then(JSON.stringify, String);
      return hasInterfered() && end;
    });
  } finally {
    await stream.close();
  }
}

/** Defines the tests for NATS JetStream on the given runtime. */
export function natsConformance(runtime: Runtime): void {
  const nats = testCluster(system, runtime, { options });
  testWatches(nats, 'all');
  testForms(nats);
  testStoredData(
    nats,
    ['purge'],
    [
      [
        /the filler batch empty has 0 of its 200 messages/,
        async (leader) => {
          const client = await connectTo(leader.address('client'));
          const { stream, seq } = await client.stream.publish('ballast.empty.done');
          return () =>
            client.manager.streams.deleteMessage(stream, seq, false).then(() => client.nats.close());
        },
      ],
    ],
  );

  test(
    'scratch streams agree with their model, until one gets a stray message',
    { timeout: 120_000 },
    async () => {
      const { settings, time, signal } = nats.context();
      const context = {
        time,
        signal,
        settings: { ...settings, options: { 'random-commands': 'workqueue' } },
      };
      await createScratchStreams(nats.nodes, 3, context);
      // The streams receive no random commands here, because those would find bugs in this old version.
      const check = () =>
        until(() =>
          checkScratchStreams(nats.nodes, context, 0).then(
            () => 'intact',
            (error: Error) => error.name === 'Violation' && error.message,
          ),
        );
      expect(await check()).toBe('intact');
      await withClient(nats.node('n1'), async ({ manager, stream }) => {
        const name = (await manager.streams.names().next()).find((one) => one.startsWith('scratch'));
        await stream.publish(`${name}.a.x`, 'stray');
      });
      expect(await check()).toMatch(/reading by number gives the messages \[1\]/);
    },
  );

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

  test('requests for messages are known to have failed if no consumer receives them', () =>
    withClient(nats.node('n1'), async (client) => {
      const info = await client.manager.consumers.add(STREAM, { ack_policy: 'none' });
      // This old version subscribes to every subject that has the usual prefix.
      const consumer = jetstream(client.nats, { apiPrefix: 'absent' }).consumers.getConsumerFromInfo(info);
      await client.manager.consumers.delete(STREAM, info.name);
      await expect(Array.fromAsync(await consumer.fetch({ expires: 1000 }))).rejects.toSatisfy(hadNoReceiver);
      await expect(client.nats.request('absent')).rejects.toSatisfy(hadNoReceiver);
    }));

  test('a read whose deadline ends while it waits for the messages does not say that they are missing', async () => {
    await (await nats.openClient(log, 'n1')).append(invocation('d', 1));
    const deadline = new AbortController();
    const { host, port } = parseAddress(nats.node('n1').address('client'));
    // When this proxy sees the request that fetches the messages, it drops the request and aborts the operation's
    // signal, as if the deadline had expired.
    await using proxy = createServer((client) => {
      const server = connect(port, host);
      pipeline(server, client, () => server.destroy());
      client.on('data', (data) =>
        data.includes('MSG.NEXT') ? deadline.abort(new Error('too late')) : server.write(data),
      );
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const settings = { options, bug: undefined, runtime: runtime.name };
    const stream = new Stream(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, settings);
    expect(await endOfRead(stream, 'log.d', deadline.signal, () => deadline.signal.aborted)).toMatch(
      'too late',
    );
  });

  test('a read fails if the server confirms its consumer without naming it', async () => {
    const entries = await nats.openClient(log, 'n1');
    for (const key of ['e', 'f']) await entries.append(invocation(key, 1));
    const { host, port } = parseAddress(nats.node('n1').address('client'));
    // This proxy hides the name in the first confirmation, and keeps the length of the message.
    let isHidden = false;
    await using proxy = createServer((client) => {
      const server = connect(port, host);
      pipeline(client, server, () => client.destroy());
      server.on('data', (data: Buffer) => {
        const hides = !isHidden && data.includes('consumer_create_response');
        isHidden ||= hides;
        client.write(hides ? data.toString().replace('"name":', '"none":') : data);
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const settings = { options, bug: undefined, runtime: runtime.name };
    const stream = new Stream(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, settings);
    expect(await endOfRead(stream, 'log.f', nats.context().signal, () => isHidden)).toMatch(
      'without naming it',
    );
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
    // Reads get no response at all until the replica notices that it has lost its leader.
    const answer = await until(() =>
      isolated
        .read(invocation('r', undefined, 2000))
        .catch((error: Error) => error.message === 'only a replica responded' && 'refused'),
    );
    expect(answer).toBe('refused');
  });

  test('if there is no connection, the operation was not applied', async () => {
    await nats.node('n3').kill();
    const client = await nats.openClient(register, 'n3');
    await expect(client.write(invocation('c', 1))).rejects.toBeInstanceOf(NotApplied);
  });
}

/**
 * Defines a test showing that a power failure destroys acknowledged messages. The runtime must have the capability
 * `disk`. The test needs its own cluster, because for a few seconds after another test's fault, all servers may be
 * ready while still reporting the former leader.
 */
export function natsPowerFailure(runtime: Runtime): void {
  const nats = testCluster(system, runtime, { options, failingDisks: true });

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
