import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import protocol from './basic-paxos.ts';
import type { Ballot } from './messages.ts';

/**
 * Returns the ballots that one node uses in each of its incarnations. The node runs several proposals at once.
 * `uptimesMs` gives the time for which each incarnation runs before it is killed.
 */
async function ballotsPerStart(seed: number, uptimesMs: readonly number[]): Promise<readonly string[][]> {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const ballots: string[][] = [];
  const world = new World({
    timeline,
    seed,
    nodes: ['n1', 'n2', 'n3'],
    conditions: { jitterMs: 0, syncMs: 5, lossFraction: 0, duplicateFraction: 0 },
    make: (host) =>
      make({
        ...host,
        call: (to, name, body, ...rest) => {
          if (host.id === 'n1' && name === 'prepare')
            ballots.at(-1)?.push((body as { ballot: Ballot }).ballot.join());
          return host.call(to, name, body, ...rest);
        },
      }),
  });
  await runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    const n1 = world.machine('n1');
    for (const ms of uptimesMs) {
      ballots.push([]);
      n1.start();
      for (const value of [1, 2, 3]) world.ask('n1', 'propose', `x${value}`, value).catch(() => {});
      await time.sleep(ms);
      n1.kill();
    }
  });
  return ballots;
}

test('a restarted node never uses an old ballot again, even if it was killed before its first reservation was durable', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const byStart = (await ballotsPerStart(seed, [3, 4, 30, 6, 30])).map((ballots) => [...new Set(ballots)]);
    const all = byStart.flat();
    expect(all.length).toBeGreaterThan(0);
    expect(new Set(all).size, `seed ${seed}: ${JSON.stringify(byStart)}`).toBe(all.length);
  }
});
