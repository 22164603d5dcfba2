import { logUniform } from '../../harness/random.ts';
import type { Reaction, Node } from '../../harness/runtime.ts';
import type { ScenarioCluster } from './scenario-cluster.ts';

/** Each injection draws one of each: the event at which nodes crash, and the mean time between two faults. */
const CRASH_AT = [
  undefined,
  undefined,
  'further write',
  'further write',
  'further write',
  'write',
  'sync',
] as const;
const GAPS_MS = [200, 600] as const;
const STALL_MS = [30, 800] as const;
const JUMP = { share: 0.4, gapMs: 500, ms: [100, 100_000] } as const;

/**
 * Inject short faults beside a scenario's own, until the result is disposed. They occur only in the simulation.
 *
 * - A node crashes at an event of its disk, and restarts at once. At a `further write`, it often keeps only the earlier records.
 *   At a `sync`, some peers never learn of the synced records. At a `write`, its disk hangs first, so that the node may act on records that the crash loses.
 * - A wall clock jumps, and stays wrong until the scenario ends.
 *
 * @param tryOn starts `fault`, unless the scenario needs the node. The scenario must then leave the node alone until the fault has ended.
 */
export function backgroundFaults(
  cluster: ScenarioCluster,
  tryOn: (node: Node, fault: () => Promise<unknown>) => void,
): Disposable {
  const { random, tolerated, keepsMajority } = cluster;
  let isOver = false;
  const repeat = (gapMs: number, at: Reaction | undefined, fault: (node: Node) => Promise<unknown>): void =>
    void cluster.next('any', gapMs, at).then(
      (node) => {
        if (isOver) return;
        if (node) tryOn(node, () => fault(node));
        repeat(gapMs, at, fault);
      },
      // The time for faults is over.
      () => {},
    );
  const crashAt = random.pick(CRASH_AT);
  if (crashAt && !keepsMajority)
    repeat(random.pick(GAPS_MS), crashAt, async (node) => {
      if (crashAt === 'write') await cluster.stallSyncs([node], logUniform(...STALL_MS, random));
      await cluster.kill(node);
      await cluster.restart(node);
    });
  if (tolerated.has('wall clock') && random.fraction() < JUMP.share)
    repeat(JUMP.gapMs, undefined, (node) => {
      const jumpMs = Math.round(logUniform(...JUMP.ms, random)) * random.pick([1, -1]);
      return cluster.skewClock('wall', { jumpMs }, node);
    });
  return { [Symbol.dispose]: () => void (isOver = true) };
}
