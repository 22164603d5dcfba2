import { majorityOf } from '../../harness/quorum.ts';
import { scenario } from '../shared/scenario.ts';

/**
 * A majority crashes at once. What it had not made durable is lost, or known to one other node only.
 *
 * ```
 *  first   one        ──┤ down ├───────────────────────────────────┤ back: has what they have lost ──
 *          majority   ──────────┤ dead ├── restarted ── writes ───────────────────────────────────────
 *
 *  last    one        ──┤ dead ├──────── restarted: alone, and behind ────────────────────────────────
 *          majority   ──────────┤ dead ├──────────────────────────────── restarted ── writes ─────────
 *
 *  all     all        ──┤ dead ├── restarted ── writes ───────────────────────────────────────────────
 * ```
 */
export default scenario({
  name: 'majority-restart',
  about: 'crashes a majority, which returns before another failed node or after it, or crashes all nodes',
  needs: [],
  madeOf: ['kill'],
  variants: ['first', 'last', 'all'],
  durationMs: 1000,
  minHealthyNodes: 1,
  async run(cluster, variant) {
    const { random } = cluster;
    const nodes = random.shuffle(cluster.nodes);
    const majority = variant === 'all' ? nodes : nodes.slice(0, majorityOf(nodes.length));
    const one = nodes.slice(majority.length, majority.length + 1);
    const healOne = await (variant === 'first'
      ? cluster.fail(one, 'cut', 'pause')
      : cluster.fail(one, 'kill'));
    await cluster.sleep(random.pick([100, 200, 400]));
    const healMajority = await cluster.fail(majority, 'kill');
    await cluster.sleep(random.pick([50, 100, 300]));
    if (variant === 'last') {
      healOne();
      await cluster.sleep(random.pick([500, 1000]));
    }
    healMajority();
    await cluster.writes(5, 1500);
  },
});
