import type { Tolerated } from '../../harness/fault.ts';
import { logUniform } from '../../harness/random.ts';
import { CLIENTS, type DiskFault, type DiskOperation, type Node } from '../../harness/runtime.ts';
import { Drill } from '../shared/drill.ts';
import { scenario, type ScenarioCluster, type Undo } from '../shared/scenario.ts';
import { linksBetween, linksFrom, linksTo, orGiveUp, ScenarioAborted } from '../shared/scenario-cluster.ts';

const DURATION_MS = 12_200;
/** A new round begins only if more than this much time remains in the scenario. */
const LAST_ROUND_MS = 500;
/** How long a round waits for a write to be acknowledged while the disks are failing. */
const DISK_USE_MS = 200;
const HANGING_SYNC_MS = 1500;
/** How long a node that was paused runs before it receives the messages from its peers. */
const NEWS_MS = [5, 200] as const;
/** The probability that a disk fault hits all running nodes instead of one. */
const ALL_DISKS = 0.35;
/** The probability that the nodes go on working after their disks have been repaired, instead of crashing at once. */
const CARRIES_ON = 0.4;

/** One kind of round, which injects a fault and then exposes the damage. */
interface Round {
  readonly needs: readonly Tolerated[];
  /** The round makes sense only in a cluster with at least this many nodes. */
  readonly minNodes?: number;
  run(drill: Drill, cluster: ScenarioCluster): Promise<void>;
}

/**
 * Creates a round in which `fault` may damage the data on some nodes, the victims. All nodes then lose power and
 * restart. There is usually only one victim, because a leader whose own disk fails would not give its followers a
 * chance to make a mistake.
 *
 * If `fault` can make a node's program exit, it must not throw when the scenario is aborted. Throwing would skip the
 * crash, which is what ensures that the program is restarted.
 */
const beforeCrash = (
  needs: readonly Tolerated[],
  fault: (drill: Drill, cluster: ScenarioCluster, victims: readonly Node[]) => Promise<void>,
): Round => ({
  needs,
  async run(drill, cluster) {
    await drill.useBareMajority();
    const suspect = cluster.random.pick(drill.present);
    await drill.maybeJumpClock(suspect);
    await fault(drill, cluster, cluster.random.fraction() < ALL_DISKS ? drill.present : [suspect]);
    await drill.crash({ suspect });
    await drill.restartAndRead();
  },
});

/**
 * Creates a round in which disks fail. They usually fail until the crash, so that no later write can make up for a
 * failed one. Otherwise, the round tests whether writes that follow a failed one are safe.
 */
const withFailingDisks = (operation: DiskOperation, error: DiskFault['error'], bursts: number): Round =>
  beforeCrash(['disk'], async (drill, cluster, victims) => {
    const write = async (count: number): Promise<void> => {
      await drill.write(count).catch(orGiveUp);
      await cluster.writes(1, DISK_USE_MS).catch(orGiveUp);
    };
    // If only some calls fail, a program that retries a failed sync sees the retry succeed.
    const share = error === 'EIO' ? cluster.random.pick([0.5, 1]) : 1;
    const repairs = await Promise.all(
      victims.map((node) => cluster.breakDisk(node, operation, { error, share })),
    );
    await write(bursts);
    await Promise.all(repairs.map((repair) => repair()));
    if (cluster.random.fraction() >= CARRIES_ON) return;
    await drill.read({ isBrief: true }).catch(orGiveUp);
    await write(1);
  });

const withHangingSyncs = beforeCrash(['pause'], (drill, _, victims) => drill.writeWhileSyncsHang(victims));

/** Creates a round that injects a fault at one node while all nodes are up, using the given method of the drill. */
const atOneNode = (
  method: 'separate' | 'provokeRetries',
  needs: readonly Tolerated[],
  begin: (cluster: ScenarioCluster, node: Node) => Promise<Undo>,
): Round => ({
  needs,
  minNodes: needs.includes('connections') ? 1 : 2,
  async run(drill, cluster) {
    await drill.useAllNodes();
    await drill[method]((node) => begin(cluster, node));
  },
});

const withLostReplies = atOneNode('provokeRetries', ['shape', 'connections'], (cluster, node) => {
  const { nodes, random } = cluster;
  const toPeers = nodes.flatMap((one) => linksFrom(one, nodes));
  const toClients = nodes.length === 1 || random.fraction() < 0.4 ? [{ from: node.name, to: CLIENTS }] : [];
  return cluster.loseReplies([...toPeers, ...toClients], random.pick([0.15, 0.25]));
});

/** Creates a round that stalls the whole cluster. See {@link Drill.provokeTimeouts}. */
const withStall = (
  needs: readonly Tolerated[],
  stall: (cluster: ScenarioCluster, ms: number) => Promise<void>,
): Round => ({
  needs,
  minNodes: needs.includes('shape') ? 2 : 1,
  async run(drill, cluster) {
    await drill.useAllNodes();
    await drill.provokeTimeouts((ms) => stall(cluster, ms));
  },
});

// In both lists, the rounds that expose the most common bugs, such as a late sync or an unsafe retry, occur twice.
const WITHOUT_A_MAJORITY: readonly Round[] = [
  withStall(['pause'], (cluster, ms) => cluster.stallSyncs(cluster.nodes, ms)),
  withStall(['shape'], async (cluster, ms) => {
    const deliver = await cluster.hold(cluster.nodes.flatMap((node) => linksFrom(node, cluster.nodes)));
    await cluster.sleep(ms);
    await deliver();
  }),
  beforeCrash([], async (drill, cluster) => {
    await drill.startOperations();
    if (cluster.tolerated.has('stop') && cluster.random.fraction() < 0.6)
      await cluster.stop(...drill.present);
  }),
  withHangingSyncs,
  withHangingSyncs,
  withFailingDisks('write', 'EIO', 2),
  withFailingDisks('sync', 'EIO', 2),
  // A full disk rejects a short record only if the record needs a new block, so this round needs more writes.
  withFailingDisks('allocate', 'ENOSPC', 4),
  beforeCrash(['disk'], (drill) => drill.failRecoveries()),
  // A killed process leaves unsynced data in the page cache. If its next incarnation serves that data without syncing
  // it, the power failure loses values that clients have already read.
  beforeCrash(['disk'], async (drill, cluster) => {
    drill.burst();
    const suspect = await cluster.next('any', 5, 'write');
    const allowWrites = cluster.clients.readOnly(cluster.nodes);
    await drill.crash({ suspect, keepsPower: true });
    await drill.restartAndRead();
    allowWrites();
  }),
];

const WITH_A_MAJORITY_UP: readonly Round[] = [
  atOneNode('separate', ['cut'], (cluster, node) => cluster.cut(linksBetween([node], cluster.nodes))),
  atOneNode('separate', ['cut'], (cluster, node) => {
    const { nodes, random } = cluster;
    const peer = random.pick(nodes.filter((other) => other !== node));
    return cluster.cut(
      random.pick([linksTo(node, nodes), linksTo(node, nodes), linksBetween([node], [peer])]),
    );
  }),
  // Messages that are held back arrive long after their senders have given up on them.
  atOneNode('separate', ['shape'], (cluster, node) => cluster.hold(linksBetween([node], cluster.nodes))),
  // When the node resumes, it sees the requests of its clients before the news from its peers.
  atOneNode('separate', ['pause', 'shape'], async (cluster, node) => {
    await cluster.pause(node);
    const deliver = await cluster.hold(linksTo(node, cluster.nodes));
    return async () => {
      await cluster.resume(node);
      await cluster.sleep(logUniform(...NEWS_MS, cluster.random));
      await deliver();
    };
  }),
  // A node whose disk hangs still responds to its peers and clients, but it falls behind.
  atOneNode('separate', ['disk'], (cluster, node) => cluster.delaySyncs([node], HANGING_SYNC_MS)),
  atOneNode('provokeRetries', ['cut'], (cluster, node) => cluster.cut(linksFrom(node, cluster.nodes))),
  withLostReplies,
  withLostReplies,
];

/**
 * Runs many short rounds, each of which injects one fault while operations are in flight and then exposes the damage
 * (see {@link Drill}). No round is repeated until all have had their turn.
 *
 * ```
 *   n1  ── writes ─░░░░╳    ── reads ── writes ──┤ cut ├─ reads ──     ░ its disk hangs or fails
 *   n2  ── writes ─░░░░╳                 ──────────────── reads ──     ╳ loses power
 *   n3                      ── reads ── writes ────────── reads ──
 * ```
 */
export default scenario({
  name: 'recovery-drill',
  about: 'injects one short fault after another, restarts all nodes after each disk fault, and reads',
  needs: ['kill', 'disk'],
  // The weight is the highest of all scenarios, because no other one tries as many kinds of fault. A single server has
  // no replicas that could hide the damage, so it gains less from a drill.
  swarmWeight: ({ nodes }) => (nodes > 1 ? 8 : 1.2),
  forSimulation: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 1,
  async run(cluster) {
    const { random, nodes, time, tolerated, keepsMajority } = cluster;
    const end = time.now() + (DURATION_MS - LAST_ROUND_MS) * 1e6;
    const possible = [...(keepsMajority ? [] : WITHOUT_A_MAJORITY), ...WITH_A_MAJORITY_UP].filter(
      ({ needs, minNodes = 1 }) => nodes.length >= minNodes && needs.every((need) => tolerated.has(need)),
    );
    if (keepsMajority && (nodes.length < 3 || possible.length === 0))
      throw new ScenarioAborted('a majority must stay up, which rules out every fault of this scenario');
    await using drill = new Drill(cluster);
    for (const remaining: Round[] = []; time.now() < end;) {
      if (remaining.length === 0) remaining.push(...random.shuffle(possible));
      await remaining.pop()?.run(drill, cluster);
    }
  },
});
