import { scenario } from '../shared/scenario.ts';

/**
 * One node is briefly unavailable, and meanwhile another one crashes right after it has promised something to a third.
 *
 * ```
 *   one       ──┤ down ├─────────────────────────┤ back: asks the other for the opposite ──
 *   another   ──── promises ──┤ dead ├── restarted: is its promise on disk? ───────────────
 * ```
 *
 * Both nodes must be involved in the same operation, which is rare, so the scenario is short and repeats itself.
 */
export default scenario({
  name: 'lost-promise',
  about: 'makes one node fail briefly, and meanwhile crashes another one, three times',
  needs: [],
  madeOf: ['kill'],
  durationMs: 1000,
  async run(cluster) {
    const { random } = cluster;
    for (let turn = 0; turn < 3; turn++) {
      const nodes = random.shuffle(cluster.nodes);
      const healFirst = await cluster.fail(nodes.slice(0, 1), 'cut', 'pause');
      await cluster.sleep(random.below(30));
      const healSecond = await cluster.fail(nodes.slice(1, 2), 'kill');
      await cluster.sleep(20);
      healSecond();
      await cluster.sleep(30 + random.below(100));
      healFirst();
      await cluster.writes(1);
    }
  },
});
