import type { Tolerated } from '../../harness/fault.ts';
import { logUniform } from '../../harness/random.ts';
import type { DiskFault, DiskOperation, Node } from '../../harness/runtime.ts';
import { Drill } from '../shared/drill.ts';
import { scenario, type ScenarioCluster, type Undo } from '../shared/scenario.ts';
import { linksBetween, linksFrom, linksTo, orGiveUp, ScenarioAborted } from '../shared/scenario-cluster.ts';

const DURATION_MS = 12_200;
/** A new round begins only if more than this much time remains in the scenario. */
const LAST_ROUND_MS = 500;
/** How long a round waits for a write to be acknowledged while the disks are failing. */
const DISK_USE_MS = 200;

/** One kind of round, which injects a fault and then exposes the damage. */
interface Round {
  readonly needs?: Tolerated;
  run(drill: Drill, cluster: ScenarioCluster): Promise<void>;
}

/**
 * Creates a round in which `fault` may damage the data on all nodes. The nodes then lose power and restart. If `fault`
 * can make a node's program exit, it must not throw when the scenario is aborted. Throwing would skip the crash, which
 * is what ensures that the program is restarted.
 */
const atAllNodes = (needs: Tolerated | undefined, fault: Round['run']): Round => ({
  needs,
  async run(drill, cluster) {
    await drill.useBareMajority();
    await fault(drill, cluster);
    await drill.crash();
    await drill.restartAndRead();
  },
});

/** Creates a round in which the disks fail until the crash, so that no later write can make up for a failed one. */
const withFailingDisks = (operation: DiskOperation, error: DiskFault['error'], bursts: number): Round =>
  atAllNodes('disk', async (drill, cluster) => {
    // If only some calls fail, a program that retries a failed sync sees the retry succeed.
    const share = error === 'EIO' ? cluster.random.pick([0.5, 1]) : 1;
    const repairs = await Promise.all(
      drill.present.map((node) => cluster.breakDisk(node, operation, { error, share })),
    );
    await drill.bursts(bursts).catch(orGiveUp);
    await cluster.writes(1, DISK_USE_MS).catch(orGiveUp);
    await Promise.all(repairs.map((repair) => repair()));
  });

/** Creates a round that may make one node disagree with the others. */
const atOneNode = (
  needs: Tolerated,
  begin: (cluster: ScenarioCluster, node: Node) => Promise<Undo>,
): Round => ({
  needs,
  async run(drill, cluster) {
    await drill.useAllNodes();
    await drill.disturb((node) => begin(cluster, node));
  },
});

const AT_ALL_NODES: readonly Round[] = [
  atAllNodes(undefined, (drill) => drill.startOperations()),
  atAllNodes('pause', async (drill, cluster) => {
    await Promise.all([cluster.stallSyncs(drill.present, drill.faultMs()), drill.bursts(2)]);
  }),
  withFailingDisks('write', 'EIO', 2),
  withFailingDisks('sync', 'EIO', 2),
  // A full disk rejects a short record only if the record needs a new block, so this round needs more writes.
  withFailingDisks('allocate', 'ENOSPC', 6),
  atAllNodes('disk', (drill) => drill.failRecoveries()),
  // A killed process leaves unsynced data in the page cache. If its next incarnation serves that data without syncing
  // it, the power failure loses values that clients have already read.
  atAllNodes('disk', async (drill, cluster) => {
    cluster.burst();
    const suspect = await cluster.next('any', 5, 'write');
    const allowWrites = cluster.clients.readOnly(cluster.nodes);
    await drill.crash({ suspect, keepsPower: true });
    await drill.restartAndRead();
    allowWrites();
  }),
];

const AT_ONE_NODE: readonly Round[] = [
  atOneNode('cut', (cluster, node) => cluster.cut(linksBetween([node], cluster.nodes))),
  // If only one direction is blocked, requests may take effect although their senders time out and retry them.
  atOneNode('cut', (cluster, node) =>
    cluster.cut(cluster.random.pick([linksTo, linksTo, linksFrom])(node, cluster.nodes)),
  ),
  atOneNode('pause', async (cluster, node) => {
    await cluster.pause(node);
    return () => cluster.resume(node);
  }),
  atOneNode('wall clock', (cluster, node) => {
    const jumpMs = Math.round(logUniform(500, 100_000, cluster.random)) * cluster.random.pick([1, -1]);
    return cluster.skewClock('wall', { jumpMs }, node);
  }),
];

/**
 * Runs many short rounds, each of which injects one fault while operations are in flight and then exposes the damage
 * (see {@link Drill}). No kind of fault is repeated until all have been used.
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
  drill: 'faults',
  // On a single server, a swarm's later tests should nearly always run `chaos`, which is better at hitting the rare
  // writes that can be torn. A single server also has no replicas that could hide the damage.
  swarmWeight: ({ nodes }) => (nodes > 1 ? 1.5 : 0.02),
  forSimulation: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 1,
  async run(cluster) {
    const { random, nodes, time, tolerated, keepsMajority } = cluster;
    const end = time.now() + (DURATION_MS - LAST_ROUND_MS) * 1e6;
    const possible = [...(keepsMajority ? [] : AT_ALL_NODES), ...AT_ONE_NODE].filter(
      ({ needs }) => needs === undefined || (tolerated.has(needs) && (needs !== 'cut' || nodes.length > 1)),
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
