import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import protocol, { ROUND_MS } from './gossip.ts';

interface Epidemic {
  /** The number of rounds until the broadcast has reached every node that it will ever reach. */
  readonly rounds: number;
  /** The fraction of nodes that never receive the broadcast. */
  readonly residue: number;
  /** The number of times that the broadcast was sent, divided by the number of nodes. */
  readonly copies: number;
}

const MAX_ROUNDS = 40;

/** Simulates a single broadcast on `n` nodes, without faults or lost messages. */
async function epidemic(n: number, options: Record<string, string>, seed: number): Promise<Epidemic> {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  let sent = 0;
  const countUpdates = (it: unknown): number => (Array.isArray(it) ? it.length : 0);
  const make = protocol({ options, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const nodes = Array.from({ length: n }, (_, i) => `n${i + 1}`);
  const world = new World({
    timeline,
    seed,
    nodes,
    conditions: { jitterMs: 2, syncMs: 2, lossFraction: 0, duplicateFraction: 0 },
    make: (host) => {
      const node = make({
        ...host,
        call: (to, name, body, ...rest) => {
          sent += countUpdates(body);
          return host.call(to, name, body, ...rest);
        },
      });
      return {
        ...node,
        peer: {
          ...node.peer,
          compare: async (body, from) => {
            const answer = (await node.peer['compare']?.(body, from)) as { lacks: unknown };
            sent += countUpdates(answer.lacks);
            return answer;
          },
        },
      };
    },
  });
  return runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    await time.sleep(2 * ROUND_MS);
    await world.ask('n1', 'broadcast', 't', 1);
    let reached = 1;
    const startedAt = timeline.now;
    let lastReceivedAt = startedAt;
    while (reached < n && timeline.now - startedAt < MAX_ROUNDS * ROUND_MS) {
      await time.sleep(ROUND_MS / 4);
      const values = await Promise.all(nodes.map((node) => world.ask(node, 'read', 't', undefined)));
      const now = values.filter((it) => (it as number[]).length > 0).length;
      if (now > reached) lastReceivedAt = timeline.now;
      reached = now;
    }
    return { rounds: (lastReceivedAt - startedAt) / ROUND_MS, residue: 1 - reached / n, copies: sent / n };
  });
}

const SEEDS = [1, 2, 3, 4, 5];

async function mean(n: number, options: Record<string, string>): Promise<Epidemic> {
  const runs = await Promise.all(SEEDS.map((seed) => epidemic(n, options, seed)));
  const of = (which: keyof Epidemic): number =>
    Math.round((runs.reduce((sum, run) => sum + run[which], 0) / runs.length) * 100) / 100;
  return { rounds: of('rounds'), residue: of('residue'), copies: of('copies') };
}

test.each(['push', 'pull', 'push-pull'])(
  'anti-entropy by %s reaches all nodes, in a number of rounds that grows logarithmically',
  async (direction) => {
    const seen = new Map<number, Epidemic>();
    for (const n of [5, 10, 25, 50, 100]) seen.set(n, await mean(n, { spread: 'anti-entropy', direction }));
    if (process.env['LABRYS_SHOW']) console.log(direction, Object.fromEntries(seen));
    for (const [n, { residue, rounds }] of seen) {
      expect(residue).toBe(0);
      // Push gossip needs log2 N + ln N rounds (Pittel 1987). We allow more, because here each node starts its rounds
      // at a random time.
      expect(rounds).toBeLessThan(1.5 * (Math.log2(n) + Math.log(n)) + 2);
    }
    // A cluster that is twenty times as large must need fewer than five times as many rounds.
    expect(seen.get(100)?.rounds).toBeLessThan(5 * (seen.get(5)?.rounds ?? 0) + 1);
  },
);

test('the residue of rumour mongering shrinks with k, and the number of copies grows', async () => {
  const seen = new Map<number, Epidemic>();
  for (const k of [1, 2, 3, 4]) seen.set(k, await mean(100, { spread: 'rumours', k: String(k) }));
  if (process.env['LABRYS_SHOW']) console.log('rumours', Object.fromEntries(seen));
  const of = (k: number): Epidemic => seen.get(k) ?? expect.unreachable();
  expect(of(1).residue).toBeGreaterThan(0.05);
  expect(of(4).residue).toBeLessThan(0.02);
  expect(of(4).copies).toBeGreaterThan(of(1).copies);
});
