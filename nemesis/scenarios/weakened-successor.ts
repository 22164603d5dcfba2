import { scenario } from '../shared/scenario.ts';

/**
 * A follower fails briefly, and soon after its return the leader fails.
 *
 * ```
 *   follower  ──┤ down ├── back ─────────── leads? ──
 *   leader    ── writes ──────────┤ down ├────────────
 * ```
 *
 * The follower may have to take over, although it has missed a message, or received one twice. Its outage is short: after a
 * longer one, the others would bring it up to date as a new member.
 */
export default scenario({
  name: 'weakened-successor',
  about: 'makes a follower fail briefly, and soon after its return the leader',
  needs: [],
  madeOf: ['kill', 'pause', 'cut'],
  needsFeatures: ['leaders'],
  durationMs: 1500,
  async run(cluster) {
    const { random } = cluster;
    const leader = await cluster.leader();
    const followers = await cluster.followers();
    const heal = await cluster.fail(followers.slice(0, 1), 'cut', 'pause');
    await cluster.sleep(300 + random.below(250));
    heal();
    await cluster.sleep(30 + random.below(120));
    await cluster.fail([leader]);
    await cluster.leader(followers);
    await cluster.sleep(200);
  },
});
