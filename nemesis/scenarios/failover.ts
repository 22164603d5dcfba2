import { scenario } from '../shared/scenario.ts';

/**
 * The leader fails until another node leads, and then returns. Soon after, the same happens to its successor.
 *
 * ```
 *   leader   ──┤ down ├─────────────────────┤ back: does it follow? ──
 *   others   ──────── one leads ── writes? ────────────────────────────
 * ```
 *
 * Conflicts between two candidates, or with a leader that returns, occur in few elections, so a run needs many. After a short
 * absence the old leader meets a successor that has done nothing yet, after a long one it needs a snapshot.
 */
export default scenario({
  name: 'failover',
  about: 'makes the leader fail until another node leads, and then its successor',
  needs: [],
  madeOf: ['kill', 'pause', 'cut'],
  needsFeatures: ['leaders'],
  durationMs: 2000,
  async run(cluster) {
    const { random } = cluster;
    for (let turn = 0; turn < 2; turn++) {
      const leader = await cluster.leader();
      const followers = await cluster.followers();
      const heal = await cluster.fail([leader]);
      await cluster.leader(followers);
      await cluster.sleep(random.pick([0, 100, 300, 1000]));
      heal();
      await cluster.sleep(random.pick([50, 100, 200]));
    }
  },
});
