import { expect, test } from 'vitest';
import { runSimulation } from '../../simulation/loop.ts';
import { timeOf } from '../../simulation/time.ts';
import { Timeline } from '../../simulation/timeline.ts';
import type { Host } from '../kit.ts';
import { World } from './world.ts';

/**
 * Simulates two nodes, and returns the numbers that the second node received. `act` uses `send` to send a number from
 * the first node to the second.
 */
async function withCalls(
  act: (
    world: World,
    send: (number: number) => Promise<unknown>,
    sleep: (ms: number) => Promise<void>,
  ) => Promise<void>,
): Promise<readonly number[]> {
  const timeline = new Timeline();
  const [hosts, received] = [[] as Host[], [] as number[]];
  const make = (host: Host) => {
    hosts.push(host);
    const take = (number: unknown): number => received.push(number as number);
    return { start() {}, peer: { take }, client: { take } };
  };
  const world = new World({
    timeline,
    seed: 1,
    nodes: ['n1', 'n2'],
    make,
    conditions: { latePerSecond: 2, jitterMs: 2 },
  });
  const { sleep } = timeOf(timeline);
  await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    await sleep(1);
    await act(
      world,
      (number) => (hosts.findLast(({ id }) => id === 'n1') as Host).call('n2', 'take', number),
      sleep,
    );
    await sleep(3000);
  });
  return received;
}

test('what a node has sent arrives after some of its crashes', async () => {
  const received = await withCalls(async (world, send, sleep) => {
    for (let number = 0; number < 50; number++) {
      void send(number);
      world.machine('n1').kill();
      await sleep(10);
      world.machine('n1').start();
    }
  });
  expect(received.length).toBeGreaterThan(15);
  expect(received.length).toBeLessThan(45);
});

test('some calls arrive after newer ones, and only those whose connection has broken', async () => {
  const failed = new Set<number>();
  const received = await withCalls(async (world, send, sleep) => {
    world.delays.allowed = { messages: true, syncs: false };
    for (let number = 0; number < 1000; number++) {
      send(number).catch(() => failed.add(number));
      await sleep(10);
    }
  });
  const inOrder = received.toSorted((a, b) => a - b);
  expect(new Set(received).size).toBe(1000);
  expect(received).not.toEqual(inOrder);
  expect(received.filter((number) => !failed.has(number))).toEqual(
    inOrder.filter((number) => !failed.has(number)),
  );
  expect(failed.size).toBeLessThan(50);
});

test('a resumed node sometimes handles the request of a client before an older message', async () => {
  const received = await withCalls(async (world, send, sleep) => {
    for (let round = 0; round < 30; round++) {
      world.machine('n2').pause();
      void send(0);
      await sleep(10);
      void world.ask('n2', 'take', '', 1, undefined, 0);
      await sleep(10);
      world.machine('n2').resume();
      await sleep(10);
    }
  });
  expect(new Set(received.join('').match(/../g))).toEqual(new Set(['01', '10']));
});
