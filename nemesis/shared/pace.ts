/** Adapts the scenarios that were timed for quick elections to real nodes. See {@link Fault.pacedByElections}. */
import type { Fault, ScenarioContext } from '../../harness/fault.ts';
import { linksBetween, orGiveUp, type ScenarioCluster } from './scenario-cluster.ts';

/** The time that these scenarios expect an election to take, and the time that they wait for one, in milliseconds. */
const [QUICK_ELECTION_MS, QUICK_SUCCESSOR_MS] = [300, 1200];
/** With a slower pace, a test would end before the first round of a scenario. */
const MAX_PACE = 8;

/**
 * Returns a cluster whose waits are stretched by the ratio of the system's elections to quick ones. The first call in a
 * run measures an election, by isolating or killing the leader. A simulated cluster is returned unchanged.
 */
export async function pacedByElections(
  cluster: ScenarioCluster,
  needs: Fault['needs'],
  { realNodes, maxElectionMs }: ScenarioContext,
): Promise<ScenarioCluster> {
  if (realNodes === undefined) return cluster;
  if (cluster.hasElections && cluster.nodes.length >= 3)
    realNodes.failoverMs ??= await measureFailover(cluster, needs, maxElectionMs);
  const { failoverMs = 0 } = realNodes;
  // No wait for a successor needs to be longer than the system's own limit.
  const most = Math.min(MAX_PACE, maxElectionMs / QUICK_SUCCESSOR_MS);
  const pace = Math.max(1, Math.min(most, failoverMs / QUICK_ELECTION_MS));
  const stretched = (ms: number | undefined): number | undefined => ms && ms * pace;
  return {
    ...cluster,
    pace,
    successorMs: QUICK_SUCCESSOR_MS,
    sleep: (ms) => cluster.sleep(ms * pace),
    next: (kind, ms, at) => cluster.next(kind, ms * pace, at),
    leader: (among, withinMs) => cluster.leader(among, stretched(withinMs)),
    writes: (count, withinMs) => cluster.writes(count, stretched(withinMs)),
  };
}

/** Returns the time from the failure of the leader to the election of another, or undefined if there is no leader. */
async function measureFailover(
  cluster: ScenarioCluster,
  needs: Fault['needs'],
  limitMs: number,
): Promise<number | undefined> {
  const { nodes, time } = cluster;
  const leader = await cluster.leader().catch(orGiveUp);
  if (leader === undefined) return undefined;
  const others = nodes.filter((node) => node !== leader);
  const undo = needs.includes('cut')
    ? await cluster.cut(linksBetween([leader], others))
    : await cluster.kill(leader).then(() => () => cluster.restart(leader));
  const since = time.now();
  await cluster.leader(others, limitMs).catch(orGiveUp);
  const ms = (time.now() - since) / 1e6;
  await undo();
  return ms;
}
