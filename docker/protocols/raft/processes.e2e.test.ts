import { expect, test } from 'vitest';
import { startProcesses, type NodeReply, type Processes } from '../../../harness/kit/testing/processes.ts';

const linux = process.platform === 'linux';
const sleep = (ms: number): Promise<void> => new Promise((wake) => setTimeout(wake, ms));

test.skipIf(!linux)(
  'three processes elect a leader, replicate, survive kill -9 of the leader, and let it rejoin (Linux only: uses 127.0.0.0/8)',
  async () => {
    await using nodes = startProcesses(new URL('./raft.ts', import.meta.url), 3);
    for (let value = 1; value <= 100; value++)
      expect(await askLeader(nodes, 'register.write', value)).toEqual({ code: 200, value: null });
    expect(await askLeader(nodes, 'register.cas', [100, 101])).toEqual({ code: 200, value: true });
    expect(await askLeader(nodes, 'register.cas', [100, 102])).toEqual({ code: 200, value: false });
    expect(await askLeader(nodes, 'set.add', 7, 's')).toEqual({ code: 200, value: null });
    const first = await leader(nodes);
    const follower = nodes.ids.find((id) => id !== first) as string;
    expect(await nodes.ask(follower, 'register.write', 0)).toMatchObject({ code: 409, leader: first });
    expect(await nodes.ask(follower, 'register.read')).toEqual({ code: 200, value: 101 });

    await nodes.kill(first);
    expect(await askLeader(nodes, 'register.read')).toEqual({ code: 200, value: 101 });
    await askLeader(nodes, 'register.write', 102);
    const second = await leader(nodes);
    expect(second).not.toBe(first);

    // From here on, there is no majority without the restarted node, so the cluster depends on the data on its disk.
    nodes.start(first);
    await nodes.ready(first);
    while ((await nodes.ask(first, 'register.read')).value !== 102) await sleep(20);
    await nodes.kill(second);
    expect(await askLeader(nodes, 'register.read')).toEqual({ code: 200, value: 102 });
    expect(await askLeader(nodes, 'set.read', undefined, 's')).toEqual({ code: 200, value: [7] });
    expect(nodes.ids.map(nodes.errors)).toEqual(['', '', '']);
  },
);

test.skipIf(!linux)('invalid input from clients is rejected and changes nothing', async () => {
  await using nodes = startProcesses(new URL('./raft.ts', import.meta.url), 3);
  // On a busy machine the first leader may be replaced before the request arrives.
  let at = await leader(nodes);
  while ((await nodes.ask(at, 'register.write', 1)).code !== 200) at = await leader(nodes);
  for (const value of [null, {}, 'one', [1, 2]])
    expect(await nodes.ask(at, 'register.write', value)).toMatchObject({ code: 409 });
  expect(await nodes.ask(at, 'register.cas', 3)).toMatchObject({ code: 409 });
  for (const change of [null, { node: 'n9', to: 'newcomer' }, { node: at, to: 'king' }])
    expect(await nodes.ask(at, 'change', change)).toMatchObject({ code: 409 });
  expect(await nodes.ask(at, 'register.read')).toEqual({ code: 200, value: 1 });
});

/**
 * Sends a request to the leader, and retries if it is rejected. On a busy machine, the leader may be replaced before
 * the request arrives.
 */
async function askLeader(
  nodes: Processes,
  ...request: Tail<Parameters<Processes['ask']>>
): Promise<NodeReply> {
  for (;;) {
    const reply = await nodes.ask(await leader(nodes), ...request);
    if (reply.code !== 409) return reply;
  }
}

type Tail<List extends readonly unknown[]> = List extends [unknown, ...infer Rest] ? Rest : never;

async function leader(nodes: Processes): Promise<string> {
  for (;;) {
    for (const id of nodes.ids) {
      const { role } = await nodes.ask(id, 'status').catch((): Partial<NodeReply> => ({}));
      if (role === 'leader') return id;
    }
    await sleep(10);
  }
}
