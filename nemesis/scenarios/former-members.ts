import { majorityOf } from '../../harness/quorum.ts';
import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { scenario, type ScenarioCluster, type Undo } from '../shared/scenario.ts';
import { linksBetween, linksFrom, linksTo, orGiveUp } from '../shared/scenario-cluster.ts';
import { REFUSALS_MS } from '../shared/timeouts.ts';
import { inLargeClusters } from '../shared/swarm-weights.ts';

const DURATION_MS = 5500;
const ROUND_MS = 1500;
const RETRY_MS = 100;
/**
 * The fraction of rounds that test a discarded membership change. In such a round, the leader begins a change but
 * cannot commit it, and the next leader discards it.
 */
const DISCARDED = 0.4;

/**
 * Shrinks the cluster, and then separates a bare majority of the voters from all other nodes. Those other nodes would
 * form a majority under an outdated configuration.
 *
 * ```
 *   voters  n1 n2 │ n3         n3 has restarted, or has learned of the changes from a snapshot
 *   former        │ n4 n5      removed, or learners: then n3 is mostly the leader
 * ```
 */
export default scenario({
  name: 'former-members',
  about: 'changes the membership, then separates a bare majority of the voters from all other nodes',
  needs: ['cut', 'kill'],
  swarmWeight: inLargeClusters,
  needsFeatures: ['membership', 'leaders'],
  pacedByElections: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 3,
  async run(cluster) {
    const end = cluster.time.now() + (DURATION_MS - ROUND_MS) * 1e6;
    while (cluster.time.now() < end) {
      // That round holds back messages, which real nodes can do only if the scenario needs the capability `shape`.
      const discards =
        cluster.isSimulated && cluster.nodes.length > 3 && cluster.random.fraction() < DISCARDED;
      const { removed, heal } = await (
        cluster.keepsMajority ? excludeOne : discards ? discardChange : shrink
      )(cluster);
      await cluster.sleep(cluster.successorMs / 2);
      await cluster.writes(2, cluster.successorMs / 2).catch(orGiveUp);
      await heal();
      for (const node of removed) {
        await cluster.sleep(100);
        await cluster.returnMember(node, 'voter');
      }
      await cluster.sleep(200);
    }
  },
});

/** Asks for a removal. On real nodes, the request is repeated for a while if it is refused. */
function remove(cluster: ScenarioCluster, node: Node, at: Node): Promise<unknown> {
  const insist = async (): Promise<void> => {
    const end = cluster.time.now() + REFUSALS_MS * 1e6;
    while (!(await cluster.removeMember(node, at)) && cluster.time.now() < end) await cluster.sleep(RETRY_MS);
  };
  return cluster.isSimulated ? cluster.removeMember(node, at) : insist();
}

interface Division {
  readonly removed: readonly Node[];
  readonly heal: Undo;
}

/**
 * Asks the leader to remove a random node from the cluster, and then isolates that node. The other nodes form a
 * majority even if the removal is rejected.
 */
async function excludeOne(cluster: ScenarioCluster): Promise<Division> {
  const node = cluster.random.pick(cluster.nodes);
  await remove(cluster, node, await cluster.leader());
  return {
    removed: [node],
    heal: await cluster.cut(
      linksBetween(
        [node],
        cluster.nodes.filter((other) => other !== node),
      ),
    ),
  };
}

async function shrink(cluster: ScenarioCluster): Promise<Division> {
  const { random, nodes, clients, successorMs } = cluster;
  const how = random.pick(['restart', 'learners', 'learners', 'snapshot', 'snapshot', 'resignation']);
  const leader = await cluster.leader();
  const [witness, ...others] = random.shuffle(nodes).filter((node) => node !== leader) as [Node, ...Node[]];
  if (how === 'resignation') return resign(cluster, leader, others);
  const lags = how === 'snapshot' && nodes.length > 3;
  const removed = [...others, witness].slice(
    0,
    lags ? nodes.length - 3 : how === 'learners' ? random.pick([1, 2]) : 2,
  );
  if (lags) await cluster.kill(witness);
  for (const node of removed) {
    await remove(cluster, node, leader);
    if (how === 'learners') await cluster.returnMember(node, 'learner');
  }
  if (lags) {
    const slowDown = clients.fullSpeed();
    await cluster.writes(25, successorMs).catch(orGiveUp);
    slowDown();
    await cluster.restart(witness);
    await cluster.sleep(logUniform(60, 300, random));
  }
  const last = how === 'learners' && random.fraction() < 0.7 ? leader : witness;
  const voters = random
    .shuffle(nodes)
    .filter((node) => !removed.includes(node))
    .sort((a, b) => Number(a === last) - Number(b === last));
  const majority = voters.slice(0, majorityOf(voters.length));
  const rest = nodes.filter((node) => !majority.includes(node));
  const heal = await cluster.cut(linksBetween(majority, rest));
  if (how !== 'learners' && !lags) {
    await cluster.kill(...rest);
    await cluster.restart(...rest);
  }
  return { removed, heal };
}

/**
 * Shrinks the cluster to two voters, isolates the leader, and asks it to remove itself. The leader must not count its
 * own copy of that change toward a majority.
 */
async function resign(cluster: ScenarioCluster, leader: Node, removed: readonly Node[]): Promise<Division> {
  for (const node of removed) await remove(cluster, node, leader);
  const heal = await cluster.cut(linksBetween([leader], cluster.nodes));
  cluster.burst();
  await cluster.sleep(5);
  void cluster.removeMember(leader, leader);
  return { removed: [...removed, leader], heal };
}

/**
 * In a cluster of four voters, makes the leader begin to remove a member. A new leader is elected and discards that
 * change. The cluster is then split into two pairs, with one of the two leaders in each, and the new leader is asked to
 * remove the old one.
 */
async function discardChange(cluster: ScenarioCluster): Promise<Division> {
  const { random, nodes } = cluster;
  const old = await cluster.leader();
  const followers = random.shuffle(nodes).filter((node) => node !== old) as [Node, ...Node[]];
  const spare = followers.splice(3);
  for (const node of spare) await cluster.removeMember(node, old);
  // Hold back the followers' acknowledgments instead of dropping them. When they finally arrive, the old leader commits
  // the acknowledged writes and may take a snapshot.
  const deliver = await cluster.hold(linksTo(old, followers));
  cluster.burst();
  await cluster.sleep(logUniform(10, 60, random));
  const reconnect = await cluster.cut(linksFrom(old, followers));
  const resumeClients = cluster.clients.pause(nodes);
  void cluster.removeMember(followers[0], old);
  await cluster.sleep(10);
  await deliver();
  // Keep the old leader from learning about the election. Otherwise it would disrupt its successor by starting new
  // elections.
  const hear = await cluster.cut(linksTo(old, followers));
  const next = await cluster.leader(followers);
  await reconnect();
  await hear();
  await cluster.sleep(200);
  const side = [old, followers.findLast((node) => node !== next) as Node];
  const heal = await cluster.cut(
    linksBetween(
      side,
      nodes.filter((node) => !side.includes(node)),
    ),
  );
  await cluster.removeMember(old, next);
  resumeClients();
  return { removed: [old, followers[0], ...spare], heal };
}
