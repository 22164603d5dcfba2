import { scenario } from '../shared/scenario.ts';
import { linksBetween } from '../shared/scenario-cluster.ts';

/**
 * The leader's clock runs slowly. Then the leader is isolated from the other nodes, while clients still reach
 * it. By its own clock its lease is still valid; the others have waited for the end of the lease and elect a
 * new leader.
 *
 * ```
 *   leader   ─┤ clock at a fifth of its speed ┬──────────── still answers? ──────────┤ corrected
 *   others   ─────────────────────────────────┴─ isolated ──┤ another leads ── writes ─┤
 * ```
 *
 * Leaders that ask a majority before each answer are not affected. Leases are (Gray & Cheriton 1989, §5).
 */
export default scenario({
  name: 'slow-leader',
  about: 'slows the leader’s clock and isolates it, so that its lease ends too late',
  needs: ['cut', 'clock'],
  needsFeatures: ['leaders'],
  durationMs: 3000,
  async run(cluster) {
    const { random, nodes } = cluster;
    const old = await cluster.leader();
    const others = nodes.filter((node) => node !== old);
    const correctClock = await cluster.skewClock('monotonic', { rate: random.pick([0.1, 0.2, 0.3]) }, old);
    cluster.clients.readOnly([old]);
    // Let the operations in progress finish.
    await cluster.sleep(50);
    const heal = await cluster.cut(linksBetween([old], others));
    await cluster.leader(others);
    await cluster.writes(3);
    await cluster.sleep(1000);
    await heal();
    await correctClock();
    await cluster.sleep(300);
  },
});
