import { scenario } from '../shared/scenario.ts';

/**
 * A voter crashes during an election, and the new leader fails before the old one has heard of it.
 *
 * ```
 *   old     ──┤ dead ├──────────────────────── back: candidate for the same term? ──
 *   next    ──────── elected ──┤ down ├───────────────────────────────────┤ back ──
 *   voter   ──────── votes ────┤ dead ├─── restarted: is its vote on disk? ────────
 * ```
 *
 * If the voter has forgotten its vote, two nodes can be elected for one term. The old leader is killed rather than isolated:
 * messages to an isolated node are delivered on its return, and would tell it of the new term at once.
 */
export default scenario({
  name: 'lost-vote',
  about: 'makes the leader fail, and after the election a voter and the new leader',
  needs: [],
  madeOf: ['kill', 'pause', 'cut'],
  needsFeatures: ['leaders'],
  durationMs: 1000,
  minHealthyNodes: 3,
  async run(cluster) {
    const { random } = cluster;
    const old = await cluster.leader();
    const followers = await cluster.followers();
    const healOld = await cluster.fail([old], 'kill');
    const next = await cluster.leader(followers);
    await cluster.fail([next], 'cut', 'pause');
    const healVoter = await cluster.fail(followers.filter((node) => node !== next).slice(0, 1), 'kill');
    await cluster.sleep(random.pick([20, 50]));
    healVoter();
    healOld();
    await cluster.leader(cluster.nodes.filter((node) => node !== next));
    await cluster.sleep(random.pick([50, 200]));
  },
});
