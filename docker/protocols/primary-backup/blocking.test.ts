import { expect, test } from 'vitest';
import type { MakeNode, Messages } from '../../../harness/kit/index.ts';
import { runSimulation } from '../../../harness/simulation/loop.ts';
import { timeOf } from '../../../harness/simulation/time.ts';
import { Timeline } from '../../../harness/simulation/timeline.ts';
import { World } from '../../../harness/kit/sim/world.ts';
import protocol from './primary-backup.ts';

type KilledNode = 'a backup' | 'the primary' | 'the view service' | 'none';

/**
 * Simulates a client that writes continuously for six seconds, and kills a node after two seconds. Returns the longest
 * time without a confirmed write, in milliseconds.
 */
async function longestOutageMs(replication: 'sync' | 'async', killed: KilledNode): Promise<number> {
  const timeline = new Timeline();
  const time = timeOf(timeline);
  const world = new World({
    timeline,
    seed: 1,
    nodes: ['n1', 'n2', 'n3', 'n4'],
    conditions: { jitterMs: 2, syncMs: 2, lossFraction: 0, duplicateFraction: 0 },
    make: protocol({ options: { replication }, bug: undefined }) as unknown as MakeNode<Messages, Messages>,
  });
  const primary = (): string | undefined =>
    [...world.machines.values()].find(({ status }) => status?.role === 'leader')?.id;
  return runSimulation(timeline, async () => {
    for (const machine of world.machines.values()) machine.start();
    // Wait for a view with a primary and backups.
    await time.sleep(2_000);
    let lastWriteAt = timeline.now;
    let longest = 0;
    const until = timeline.now + 6_000;
    timeline.after(2_000, () => {
      const leader = primary();
      const backup = ['n2', 'n3', 'n4'].find((id) => id !== leader);
      const victim = {
        'a backup': backup,
        'the primary': leader,
        'the view service': 'n1',
        none: undefined,
      };
      if (victim[killed] !== undefined) world.machine(victim[killed]).kill();
    });
    for (let value = 1; timeline.now < until; value++) {
      const leader = primary();
      const confirmed =
        leader !== undefined &&
        (await Promise.race([
          world.ask(leader, 'write', 'x', value).then(
            () => true,
            () => false,
          ),
          time.sleep(50).then(() => false),
        ]));
      if (confirmed) {
        longest = Math.max(longest, timeline.now - lastWriteAt);
        lastWriteAt = timeline.now;
      } else await time.sleep(5);
    }
    return Math.round(Math.max(longest, until - lastWriteAt));
  });
}

test('synchronous writes block while a backup is down, until the view service removes it', async () => {
  const outages: Record<string, number> = {};
  for (const replication of ['sync', 'async'] as const)
    for (const killed of ['none', 'a backup', 'the primary', 'the view service'] as const)
      outages[`${replication}, ${killed}`] = await longestOutageMs(replication, killed);
  if (process.env['LABRYS_SHOW']) console.log(outages);
  expect(outages['sync, none']).toBeLessThan(60);
  expect(outages['sync, a backup']).toBeGreaterThan(300);
  expect(outages['sync, a backup']).toBeLessThan(1_000);
  expect(outages['async, a backup']).toBeLessThan(60);
  expect(outages['sync, the primary']).toBeGreaterThan(300);
  expect(outages['sync, the primary']).toBeLessThan(1_500);
  // With synchronous replication, the primary needs no lease, so it keeps working without the view service. With
  // asynchronous replication, the primary must stop.
  expect(outages['sync, the view service']).toBeLessThan(60);
  expect(outages['async, the view service']).toBeGreaterThan(3_000);
});
