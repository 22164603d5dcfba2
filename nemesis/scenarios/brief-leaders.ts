import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { nextMinority } from '../shared/minority.ts';
import { scenario, type ScenarioCluster, type Undo } from '../shared/scenario.ts';
import { linksBetween, orGiveUp } from '../shared/scenario-cluster.ts';

const DURATION_MS = 12_200;
/** The time reserved for a round. No new round starts if less time than this remains. */
const ROUND_MS = 1000;
/**
 * The settings for rounds of the scenario in which several consecutive leaders serve only reads. `share` is the
 * probability that a round is of this kind.
 */
const READS = { share: 0.4, leaders: [3, 4, 6], afterMs: [40, 200] } as const;
/**
 * The shortest and longest duration of a slow disk sync. Two slow syncs together exceed the election timeout, so the
 * votes for one election arrive during the next election.
 */
const SLOW_SYNC_MS = [80, 250] as const;
/**
 * `ANSWER_MS` is how long a response takes to reach its client, and `CATCH_UP_MS` is how long a node takes to catch up
 * with the others.
 */
const [ANSWER_MS, CATCH_UP_MS] = [20, 250];

/**
 * Sends writes to leaders only after they have been isolated. Some leaders are isolated the moment they win an election
 * that slow disks have prolonged, while others serve reads first. The last leader of each round commits writes, and
 * then all nodes are read.
 *
 * ```
 *   n1  ── leads ─┤ writes ├───────────── leads, reads ─┤ writes ├────────────── reads
 *   n2  ───────────── leads, reads ─┤ writes ├───────────── leads, commits ───── reads
 *   n3  ──────────────────────────────────────────────────────────────────────── reads
 * ```
 *
 * A steady load would not find the same bugs, because each leader would commit a write immediately, which resolves any
 * conflicts left by earlier leaders.
 */
export default scenario({
  name: 'brief-leaders',
  about: 'isolates each new leader before it can commit a write, then sends it writes',
  needs: ['cut'],
  needsFeatures: ['leaders'],
  pacedByElections: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 3,
  async run(cluster) {
    const { random, nodes, time, clients, successorMs, keepsMajority } = cluster;
    const end = time.now() + (DURATION_MS - ROUND_MS) * 1e6;
    let outside: readonly Node[] = [];
    let heal: Undo | undefined;
    let leader: Node | undefined;
    const inside = (): readonly Node[] => nodes.filter((node) => !outside.includes(node));
    const resumeClients = new Map(nodes.map((node) => [node, clients.pause([node])]));
    const invokeAt = (some: readonly Node[]): void => {
      for (const node of some) resumeClients.get(node)?.();
      cluster.burst();
      for (const node of some) resumeClients.set(node, clients.pause([node]));
    };
    const read = async (afterMs: number): Promise<void> => {
      await cluster.sleep(afterMs);
      const allowWrites = clients.readOnly(nodes);
      invokeAt(inside());
      allowWrites();
      await cluster.sleep(ANSWER_MS);
    };
    const replaceLeader = async (hasSlowDisks = false): Promise<void> => {
      await heal?.();
      outside = nextMinority(cluster, outside, leader);
      heal = await cluster.cut(linksBetween(outside, inside()));
      if (leader) invokeAt([leader]);
      using _ = slowSyncs(cluster, hasSlowDisks ? inside() : []);
      leader =
        (await cluster.next('election', successorMs)) ?? (await cluster.leader(inside(), 0).catch(orGiveUp));
    };

    while (time.now() < end) {
      leader = await cluster.leader(nodes, successorMs).catch(orGiveUp);
      if (random.fraction() >= READS.share) await replaceLeader(!keepsMajority);
      else
        for (let left = random.pick(READS.leaders); left > 0 && leader && time.now() < end; left--) {
          await replaceLeader();
          await read(logUniform(...READS.afterMs, random));
        }
      await replaceLeader();
      invokeAt(inside());
      await cluster.writes(2, CATCH_UP_MS).catch(orGiveUp);
      await heal?.();
      outside = [];
      await read(CATCH_UP_MS);
    }
  },
});

/** Makes the syncs of the given nodes hang repeatedly, until the result is disposed. */
function slowSyncs(cluster: ScenarioCluster, nodes: readonly Node[]): Disposable {
  const slow = new Set(nodes);
  const repeat = async (node: Node): Promise<void> => {
    // The short sleep between stalls lets the pending syncs finish.
    for (; slow.has(node); await cluster.sleep(3))
      await cluster.stallSyncs([node], logUniform(...SLOW_SYNC_MS, cluster.random));
  };
  if (cluster.tolerated.has('pause')) for (const node of nodes) repeat(node).catch(orGiveUp);
  return { [Symbol.dispose]: () => slow.clear() };
}
