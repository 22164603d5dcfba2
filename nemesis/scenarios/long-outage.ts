import { majorityOf } from '../../harness/quorum.ts';
import { logUniform } from '../../harness/random.ts';
import { scenario } from '../shared/scenario.ts';
import { linksBetween, orGiveUp } from '../shared/scenario-cluster.ts';
import { inLargeClusters } from '../shared/swarm-weights.ts';

const DURATION_MS = 12_200;
const BEGIN_MS = [300, 3000] as const;
/**
 * The probabilities of three random choices in each injection:
 *
 * - `killed`: the node is killed instead of being partitioned.
 * - `restart`: all running nodes restart during the outage.
 * - `backlog`: clients write at full speed during the outage, so that the absent node misses many writes.
 */
const SHARES = { killed: 0.3, restart: 0.4, backlog: 0.45 } as const;
/**
 * The settings for building up a backlog of writes while a node is unavailable. The size of the backlog is picked from
 * `writes`, whose values overflow buffers of 128, 256 and 1,024 entries. If the cluster cannot complete `first` writes
 * within `firstMs`, no backlog is built.
 */
const BACKLOG = { first: 20, firstMs: 500, writes: [150, 300, 1100], ms: 5000 } as const;
/**
 * When the scenario crashes a node, everything that the node sent in this many milliseconds before the crash is lost.
 */
const LAST_MESSAGES_MS = 40;
const QUIET_RATE = 10;

/**
 * Makes a node fail in the middle of many operations, and keeps it unavailable for about ten seconds. In a larger
 * cluster, up to half of the nodes may be unavailable. An outage this long makes nodes stop retrying, overflow their
 * buffers and forget absent members. No other fault follows the outage, because restarting a node would repair most of
 * the damage before clients could see it.
 */
export default scenario({
  name: 'long-outage',
  about: 'kills a node or partitions the cluster for about ten seconds, while many operations are performed',
  needs: ['kill'],
  swarmWeight: inLargeClusters,
  pacedByElections: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 3,
  async run(cluster) {
    const { random, nodes, time, clients, tolerated, keepsMajority } = cluster;
    const end = time.now() + DURATION_MS * 1e6;
    const happens = (share: number): boolean => random.fraction() < share;
    await cluster.sleep(logUniform(...BEGIN_MS, random) / cluster.pace);
    cluster.burst();
    const node = (await cluster.next('any', 10, 'write')) ?? random.pick(nodes);
    const others = random.shuffle(nodes).filter((other) => other !== node);
    const isKilled = !tolerated.has('cut') || happens(SHARES.killed);
    const most = keepsMajority ? nodes.length - majorityOf(nodes.length) : nodes.length >> 1;
    if (isKilled) await cluster.killWhileSending(node, others, LAST_MESSAGES_MS);
    else await cluster.cut(linksBetween([node, ...others.slice(0, most - 1)], others.slice(most - 1)));
    if (!keepsMajority && happens(SHARES.restart)) {
      await cluster.sleep(logUniform(100, 2000, random) / cluster.pace);
      await cluster.kill(...(isKilled ? others : nodes));
      await cluster.restart(...(isKilled ? others : nodes));
    }
    if (happens(SHARES.backlog) && (await cluster.writes(2, 2000).then(() => true, orGiveUp))) {
      const slowDown = clients.fullSpeed();
      await cluster
        .writes(BACKLOG.first, BACKLOG.firstMs)
        .then(() => cluster.writes(random.pick(BACKLOG.writes), BACKLOG.ms))
        .catch(orGiveUp);
      slowDown();
    }
    clients.limitRate(QUIET_RATE);
    await cluster.sleep((end - time.now()) / 1e6 / cluster.pace);
  },
});
