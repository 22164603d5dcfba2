import { expect, test } from 'vitest';
import { NotApplied, type Node, type Runtime, type System } from '../../../../harness/index.ts';
import queue from '../../../../workloads/queue.ts';
import register from '../../../../workloads/register.ts';
import sessions from '../../../../workloads/sessions.ts';
import uniqueIds from '../../../../workloads/unique-ids.ts';
import { testForms } from '../../../shared/testing/forms.ts';
import { testStoredData } from '../../../shared/testing/stored-data.ts';
import { sendOnce } from '../connection.ts';
import { checkRandomCommands } from '../random-commands/random-commands.ts';
import { inSession, newSession, testSessionTokens } from '../../../shared/testing/sessions.ts';
import { testWorkloads } from '../../../shared/testing/workloads.ts';
import { invocation, testCluster, until } from '../../../../harness/provision/testing/test-cluster.ts';

/**
 * Defines the tests for Redis or Valkey with Sentinel on the given runtime.
 *
 * @param thorough Whether to include the tests that do not depend on the runtime.
 */
export function sentinelConformance(
  system: System,
  runtime: Runtime,
  { thorough = true }: { readonly thorough?: boolean } = {},
): void {
  const redis = testCluster(system, runtime, { options: { ballast: '5000' } });

  testWorkloads(redis);
  testForms(redis);
  if (!thorough) return;
  testSessionTokens(redis);

  test('a session that is ahead of the primary is told so, and starts anew', async () => {
    const client = await redis.openClient(sessions, 'n1');
    const session = { ...newSession(), token: 1e15 };
    await expect(client.write(inSession(session, 'ahead', 1))).rejects.toBeInstanceOf(NotApplied);
    expect(await until(() => client.read(inSession(session, 'ahead')).catch(() => undefined))).toBe(null);
  });

  const send = (node: Node, ...command: string[]) => sendOnce(node, 'redis', command, redis.context());
  testStoredData(
    redis,
    ['snapshot', 'rewrite-log'],
    [
      [
        /the filler key stray is 1 at n1, but should be absent/,
        async (primary) => {
          await send(primary, 'HSET', 'ballast/0', 'stray', '1');
          return () => send(primary, 'HDEL', 'ballast/0', 'stray');
        },
      ],
      [
        /the servers disagree about their keys/,
        async (primary) => {
          const replica = redis.nodes.find((node) => node !== primary) as Node;
          await send(replica, 'CONFIG', 'SET', 'replica-read-only', 'no');
          await send(replica, 'SET', 'stray', '1');
          return () =>
            send(replica, 'DEL', 'stray').then(() =>
              send(replica, 'CONFIG', 'SET', 'replica-read-only', 'yes'),
            );
        },
      ],
    ],
  );

  test('random commands leave equal copies, unless a replica has another time of expiry', async () => {
    const { node: primary } = await redis.leader();
    const replica = redis.nodes.find(({ name }) => name !== primary) as Node;
    const { settings, time, signal } = redis.context();
    const options = { 'random-commands': 'on' };
    const check = () =>
      checkRandomCommands(redis.nodes, { time, signal, settings: { ...settings, options } });
    const inScratch = (node: Node, ...command: string[]) =>
      send(node, 'EVAL', "redis.call('SELECT', 1) return redis.call(unpack(ARGV))", '0', ...command);
    await inScratch(redis.node(primary), 'SET', 'a', '1', 'EXAT', '5000000000');
    await check();

    await send(replica, 'CONFIG', 'SET', 'replica-read-only', 'no');
    await inScratch(replica, 'EXPIREAT', 'a', '5000000001');
    await send(replica, 'CONFIG', 'SET', 'replica-read-only', 'yes');
    await expect(check()).rejects.toThrow(/their scratch keys: .*expiry 5000000001000/);
    await inScratch(redis.node(primary), 'DEL', 'a');
  });

  test('a consumer group delivers in order, and a replica that lacks the group fails the check', async () => {
    const { node: primary } = await redis.leader();
    const options = { queues: 'stream' };
    const client = await redis.openClient(queue, primary, options);
    const dequeue = () => client.dequeue(invocation('stream', undefined));
    const verify = () => {
      const { settings, ...context } = redis.context();
      const withStreams = { ...settings, options: { ...settings.options, ...options } };
      return system.verify?.(redis.nodes, { ...context, settings: withStreams }, 'queue');
    };
    expect(await dequeue()).toBe(null);
    expect(await verify()).toBe('all keys on n1, n2, n3');

    const replica = redis.nodes.find(({ name }) => name !== primary) as Node;
    await send(replica, 'CONFIG', 'SET', 'replica-read-only', 'no');
    await send(replica, 'XGROUP', 'DESTROY', 'queue/stream', 'takers');
    await expect(verify()).rejects.toThrow(new RegExp(`their consumer groups: .*${replica.name} has none`));
    await send(replica, 'XGROUP', 'CREATE', 'queue/stream', 'takers', '0');
    await send(replica, 'CONFIG', 'SET', 'replica-read-only', 'yes');

    for (const element of [1, 2]) await client.enqueue(invocation('stream', element));
    expect([await dequeue(), await dequeue(), await dequeue()]).toEqual([1, 2, null]);
  });

  test('a server with a truncated append-only file repairs it and starts', async () => {
    const { node: primary } = await redis.leader();
    const node = redis.nodes.find(({ name }) => name !== primary) as Node;
    await node.kill();
    const name = 'appendonly.aof.9.incr.aof';
    await node.write?.({
      'appendonlydir/appendonly.aof.manifest': `file ${name} seq 9 type i\n`,
      [`appendonlydir/${name}`]: `*1\r\n$4\r\nPING\r\n${'\0'.repeat(4096)}`,
    });
    await node.start();
    await expect(redis.waitUntilReady(node)).resolves.toBeUndefined();
  });

  test('a failover loses the writes of an isolated primary, except those confirmed by WAIT, and issues ids again', async () => {
    const { node: old } = await redis.leader();
    const others = redis.nodes.map(({ name }) => name).filter((name) => name !== old);
    const isolated = await redis.openClient(register, old);
    const withWait = await redis.openClient(register, old, { wait: '1' });
    const isolatedIds = await redis.openClient(uniqueIds, old);
    await withWait.write(invocation('r', 1));
    await redis.partition([old], others);
    await isolated.write(invocation('p', 1));
    const id = await isolatedIds.generate(invocation(''));
    expect(await isolated.read(invocation('p'))).toBe(1);
    await expect(withWait.write(invocation('q', 1))).rejects.toThrow('0 of 1 replicas confirmed');
    expect(await isolated.read(invocation('q'))).toBe(1);
    const replica = await redis.openClient(register, others[0] as string, { reads: 'own' });
    const successor = await until(async () => (await redis.leaders()).find(({ node }) => node !== old)?.node);
    const terms = new Map((await redis.leaders()).map(({ node, term }) => [node, term as number]));
    expect(terms.get(successor)).toBeGreaterThan(terms.get(old) as number);
    expect(await replica.read(invocation('p'))).toBe(null);
    expect(await replica.read(invocation('r'))).toBe(1);
    const later = await redis.openClient(register, successor);
    // A client keeps using the old primary until its Sentinel learns of the failover.
    await until(async () => (await later.read(invocation('p')).catch(() => undefined)) === null);
    expect(await (await redis.openClient(uniqueIds, successor)).generate(invocation(''))).toBe(id);
    await redis.heal();
    await until(async () => (await isolated.read(invocation('p')).catch(() => undefined)) === null);
  });
}
