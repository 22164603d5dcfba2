import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import { SUSPECT_MS } from './members.ts';
import protocol, { PERIOD_MS } from './swim.ts';

interface GroupResult {
  /** The time until all members know about each other. */
  readonly joinedMs: number;
  /**
   * The time from a crash until the first member removes the crashed node. `lastMs` is the time until the last member
   * does.
   */
  readonly firstMs: number;
  readonly lastMs: number;
  /**
   * The number of datagrams per node per protocol period, measured over the ten seconds before the crash. `wrong` is
   * the fraction of live members that were missing from the nodes' member lists during that time.
   */
  readonly load: number;
  readonly wrong: number;
}

async function measureGroup(n: number, lossFraction: number, seed: number): Promise<GroupResult> {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  let sent = 0;
  const make = protocol({ options: {}, bug: undefined }) as unknown as MakeNode<Messages, Messages>;
  const nodes = Array.from({ length: n }, (_, i) => `n${i + 1}`);
  const world = new World({
    timeline,
    seed,
    nodes,
    conditions: { jitterMs: 4, syncMs: 2, lossFraction, duplicateFraction: 0 },
    make: (host) =>
      make({
        ...host,
        cast: (...message) => {
          sent++;
          host.cast(...message);
        },
      }),
  });
  const views = (of: readonly string[]): Promise<string[][]> =>
    Promise.all(of.map((node) => world.ask(node, 'members', '', undefined) as Promise<string[]>));
  const waitUntil = async (condition: () => Promise<boolean>): Promise<number> => {
    const startedAt = timeline.now;
    while (!(await condition()) && timeline.now - startedAt < 60_000) await time.sleep(50);
    return timeline.now - startedAt;
  };
  return runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    const joinedMs = await waitUntil(async () => (await views(nodes)).every((view) => view.length === n));
    await time.sleep(2_000);
    const before = sent;
    let wrong = 0;
    for (let look = 0; look < 10; look++) {
      await time.sleep(1_000);
      wrong += (await views(nodes)).reduce((sum, view) => sum + (n - view.length), 0);
    }
    const load = (sent - before) / n / (10_000 / PERIOD_MS);
    const [crashed = '', ...others] = nodes;
    world.machine(crashed).kill();
    const firstMs = await waitUntil(async () =>
      (await views(others)).some((view) => !view.includes(crashed)),
    );
    const lastMs =
      firstMs + (await waitUntil(async () => (await views(others)).every((view) => !view.includes(crashed))));
    return { joinedMs, firstMs, lastMs, load, wrong: wrong / (10 * n * n) };
  });
}

async function mean(n: number, loss: number, seeds: readonly number[]): Promise<GroupResult> {
  const runs: GroupResult[] = [];
  for (const seed of seeds) runs.push(await measureGroup(n, loss, seed));
  const of = (which: keyof GroupResult): number =>
    Math.round((runs.reduce((sum, run) => sum + run[which], 0) / runs.length) * 1000) / 1000;
  return {
    joinedMs: of('joinedMs'),
    firstMs: of('firstMs'),
    lastMs: of('lastMs'),
    load: of('load'),
    wrong: of('wrong'),
  };
}

test('all members detect a crash, and the load per node does not grow with the group', async () => {
  const results = new Map<number, GroupResult>();
  for (const n of [5, 10, 25, 50]) results.set(n, await mean(n, 0, [1, 2, 3]));
  if (process.env['LABRYS_SHOW']) console.log(Object.fromEntries(results));
  for (const [n, { firstMs, lastMs, load, wrong }] of results) {
    // By §3.1 of the SWIM paper, a member is pinged within a few periods, regardless of N. By §4.3, all other members
    // ping it within two rounds.
    expect(firstMs).toBeLessThan(SUSPECT_MS + 6 * PERIOD_MS);
    expect(lastMs).toBeLessThan(SUSPECT_MS + 2 * n * PERIOD_MS + 2_000);
    expect(load).toBeGreaterThan(1.5);
    expect(load).toBeLessThan(2.6);
    expect(wrong).toBe(0);
  }
});

test('lost datagrams cause suspicions, but rarely false deaths', async () => {
  const results = new Map<number, GroupResult>();
  for (const loss of [0, 0.1, 0.3]) results.set(loss, await mean(10, loss, [1, 2, 3]));
  if (process.env['LABRYS_SHOW']) console.log(Object.fromEntries(results));
  expect(results.get(0)?.wrong).toBe(0);
  expect(results.get(0.1)?.wrong).toBeLessThan(0.01);
  expect(results.get(0.3)?.wrong).toBeLessThan(0.1);
});
