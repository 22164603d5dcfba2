import { expect, test } from 'vitest';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import protocol from './three-phase-commit.ts';

test('a participant that restarts after its vote does not make another one replace a live coordinator', async () => {
  const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const [timeline, nodes] = [new Timeline(), ['n1', 'n2', 'n3', 'n4']];
  const world = new World({ timeline, seed: 1, nodes, make, conditions: { jitterMs: 2, syncMs: 1 } });
  const { sleep } = timeOf(timeline);
  const answers = await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    // We delay n4's vote, so that the coordinator is still waiting for it when n2 restarts.
    world.setShaping([{ from: 'n4', to: 'n3', delayMs: 200 }]);
    const decision = world.ask('n3', 'transact', 'x', [7, null]);
    await sleep(50);
    world.machine('n2').kill();
    world.machine('n2').start();
    await sleep(3000);
    return Promise.all([decision, ...nodes.map((node) => world.ask(node, 'outcome', 'x', null))]);
  });
  expect(answers).toEqual(['commit', ...nodes.map(() => ['commit', 7])]);
});

test.each(['precommit', 'decide'])(
  'a coordinator sends %s only after it has synced its own',
  async (message) => {
    const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
    const timeline = new Timeline();
    const unsynced: number[] = [];
    const world: World = new World({
      timeline,
      seed: 1,
      nodes: ['n1', 'n2'],
      conditions: { jitterMs: 2, syncMs: 20 },
      make: (host) =>
        make({
          ...host,
          call: (to, name, ...rest) => {
            if (name === message) unsynced.push(world.machine('n1').disk.unsynced.length);
            return host.call(to, name, ...rest);
          },
        }),
    });
    await runSimulation(timeline, () => {
      for (const machine of world.machines.values()) machine.start();
      return world.ask('n1', 'transact', 'x', [7, null]);
    });
    expect(unsynced).toEqual([0]);
  },
);

test('a late request of a dead node does not take a transaction away from its successor', async () => {
  const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const timeline = new Timeline();
  const world = new World({ timeline, seed: 1, nodes: ['n1', 'n2', 'n3', 'n4'], make });
  const state = await runSimulation(timeline, async () => {
    world.machine('n3').start();
    await timeOf(timeline).sleep(100);
    const send = (name: string, body: unknown, from: string): unknown =>
      world.machine('n3').node?.peer[name]?.(body, from);
    await send('vote', { id: 'x', value: 7, no: null, coordinator: 'n4' }, 'n4');
    for (const from of ['n2', 'n1']) await send('state', { id: 'x', takesOver: true }, from);
    await send('precommit', 'x', 'n2');
    return await send('state', { id: 'x', takesOver: false }, 'n2');
  });
  expect(state).toMatchObject({ state: 'precommitted' });
});

test('a restarted node that learns the decision while it collects states does not announce another one', async () => {
  const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const timeline = new Timeline();
  const announced = new Set<unknown>();
  const world = new World({
    timeline,
    seed: 1,
    nodes: ['n1', 'n2', 'n3'],
    conditions: { jitterMs: 2, syncMs: 1 },
    make: (host) =>
      make({
        ...host,
        call: (to, name, body, ...rest) => {
          if (name === 'decide') announced.add((body as { decision: string }).decision);
          return host.call(to, name, body, ...rest);
        },
      }),
  });
  const { sleep } = timeOf(timeline);
  await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    // All nodes are still waiting when n1 asks for their states, and n2's answer arrives after the commit.
    world.setShaping([
      { from: 'n2', to: 'n3', delayMs: 60 },
      { from: 'n2', to: 'n1', delayMs: 300 },
    ]);
    const decision = world.ask('n3', 'transact', 'x', [7, null]);
    await sleep(20);
    world.machine('n1').kill();
    world.machine('n1').start();
    await decision;
    await sleep(1000);
  });
  expect([...announced]).toEqual(['commit']);
});
