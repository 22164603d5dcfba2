import { scenario } from '../shared/scenario.ts';
import { linksBetween, orGiveUp } from '../shared/scenario-cluster.ts';

/**
 * For each attempt, how many writes are sent at full speed, and for how long the node is cut off. Unless it loses its
 * connections in that time, TCP delivers the missed messages.
 */
const ABSENCES = [
  { writes: 200, ms: 2500 },
  { writes: 1000, ms: 7000 },
] as const;
/** How long the node has to begin catching up, and how often its log is read meanwhile. */
const [RETURN_MS, POLL_MS] = [3000, 500];

/**
 * Cuts off a follower while the clients write at full speed, so that it has to catch up in an unusual way, for example
 * from a snapshot. If its log then shows no new rare path, the scenario tries again
 * with a longer absence. In the end the follower may be killed, so that it must recover from the newly received data.
 *
 * ```
 *   leader    ──┬ many writes ┬──────────────┬ many more writes ┬────────────────────────
 *   follower  ──┴── cut off ──┴ nothing new ─┴───── cut off ────┴ rare path ─┤ dead ├────
 * ```
 */
export default scenario({
  name: 'catch-up',
  about: 'cuts off a follower under heavy load, and repeats that for longer unless it has taken a rare path',
  needs: ['cut', 'kill'],
  needsFeatures: ['rarePaths'],
  swarmWeight: ({ isSimulated }) => (isSimulated ? 0.05 : 1),
  continuous: true,
  durationMs: 12_000,
  minHealthyNodes: 3,
  async run(cluster) {
    const { random, nodes, clients } = cluster;
    const leader = await cluster.leader(nodes, 1000).catch(orGiveUp);
    const follower = random.pick(nodes.filter((node) => node !== leader));
    const others = nodes.filter((node) => node !== follower);
    const takesNewPath = async (before: readonly string[]): Promise<boolean> => {
      for (let ms = 0; ms < RETURN_MS; ms += POLL_MS) {
        await cluster.sleep(POLL_MS);
        if ((await cluster.rarePathsAt(follower)).length > before.length) return true;
      }
      return false;
    };
    for (const { writes, ms } of ABSENCES) {
      const heal = await cluster.cut(linksBetween([follower], others));
      const slowDown = clients.fullSpeed();
      await Promise.all([cluster.writes(writes, ms).catch(orGiveUp).finally(slowDown), cluster.sleep(ms)]);
      const before = await cluster.rarePathsAt(follower);
      await heal();
      if (await takesNewPath(before)) break;
    }
    // A restart would repair any damage that is only in the follower's memory.
    if (random.below(2) === 0) return;
    await cluster.kill(follower);
    await cluster.restart(follower);
  },
});
