import { expect, test } from 'vitest';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import type { Host, MakeNode, Messages } from '../../../harness/kit/index.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import protocol from './raft.ts';

/**
 * Simulates a leader that has re-added n2 to the cluster under the server id 7. The leader sends n2 a snapshot in which
 * the only voter is n2 with the server id `id`, and then sends nothing more. Returns n2's role two seconds later.
 */
async function roleAfterSnapshotWith(id: number): Promise<string | undefined> {
  const configuration = { number: 3, servers: [{ node: 'n2', id, role: 'voter' }] };
  const snapshot = { index: 24, term: 1, state: null, configuration };
  const leader = (host: Host) => ({
    start: () => void host.call('n2', 'installSnapshot', { term: 2, toId: 7, snapshot }),
    peer: {},
    client: {},
  });
  const raft = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const timeline = new Timeline();
  const make = (host: Host) => (host.id === 'n1' ? leader(host) : raft(host));
  const world = new World({ timeline, seed: 1, nodes: ['n1', 'n2'], make, conditions: { jitterMs: 2 } });
  return runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    await timeOf(timeline).sleep(2000);
    return world.machine('n2').status?.role;
  });
}

test('a server that was added again does not take the vote of its former id for its own', async () => {
  expect(await roleAfterSnapshotWith(0)).toBe('follower');
  expect(await roleAfterSnapshotWith(7)).toBe('leader');
});

test('the late reply of a newcomer that was removed does not make it a voter', async () => {
  const timeline = new Timeline();
  const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const conditions = { jitterMs: 0, syncMs: 1 };
  const world = new World({ timeline, seed: 1, nodes: ['n1', 'n2', 'n3'], make, conditions });
  const time = timeOf(timeline);
  await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    await time.sleep(2000);
    const leader = [...world.machines.values()].find(({ status }) => status?.role === 'leader')?.id as string;
    const node = leader === 'n1' ? 'n2' : 'n1';
    const change = (to: string) => world.ask(leader, 'change', 'x', { node, to });
    world.link(node, leader).shape({ delayMs: 25 });
    await change('out');
    for (let ms = 0; ms < 150; ms += 5) {
      await change('newcomer');
      await time.sleep(ms);
      // The leader rejects the removal until the promotion has been committed.
      while (await change('out').catch(() => true)) await time.sleep(1);
      await time.sleep(100);
      expect(await world.ask(leader, 'members', 'x', null)).toHaveLength(2);
    }
  });
});
