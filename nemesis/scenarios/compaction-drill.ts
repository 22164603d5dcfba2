import type { Node } from '../../harness/runtime.ts';
import { Drill } from '../shared/drill.ts';
import { scenario } from '../shared/scenario.ts';
import { ScenarioAborted } from '../shared/scenario-cluster.ts';

const DURATION_MS = 12_200;
/** The scenario ends early after this many acknowledged writes, which limits its cost on a fast system. */
const WRITES = 500;
/** The clients stop writing this long before the end of the scenario, which leaves time for the last restart. */
const LAST_RESTART_MS = 1000;
/** The probability that an interrupted compaction is followed by recoveries during which disk reads fail. */
const FAILING_RECOVERY = 0.5;

/**
 * Keeps the clients busy until a node performs an unusual disk operation, which is usually the first step of a
 * compaction or a log rotation. All nodes then lose power, either during that activity or right after it, and
 * the clients read the surviving data (see {@link Drill}). If a majority must stay up, only that node crashes.
 *
 * ```
 *   n1  ── many writes ── compacts ─╳    ── reads ── many writes ──     ╳ loses power
 *   n2  ── many writes ─────────────╳
 *   n3                                   ── reads ── many writes ──
 * ```
 *
 * A compaction takes a few milliseconds and follows hundreds of writes, so a fault at a random time almost never hits
 * it. In addition, the node that was down has missed many writes when it returns, and may need a snapshot to catch up.
 */
export default scenario({
  name: 'compaction-drill',
  about: 'writes until a node compacts or rotates its files, cuts the power of all nodes, and reads',
  needs: ['kill', 'disk'],
  drill: 'load',
  // The weight is low because the many writes make this scenario expensive. On a single server, a swarm's later tests
  // nearly always run `chaos` instead.
  swarmWeight: ({ nodes }) => (nodes > 1 ? 0.5 : 0.01),
  forSimulation: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 1,
  async run(cluster) {
    const { keepsMajority, nodes, random, tolerated } = cluster;
    if (keepsMajority && nodes.length < 3)
      throw new ScenarioAborted('a majority must stay up, and the cluster is too small to lose a node');
    await using drill = new Drill(cluster);
    const load = { isOver: false };
    void Promise.allSettled([cluster.writes(WRITES, DURATION_MS - LAST_RESTART_MS)]).then(
      () => (load.isOver = true),
    );
    do {
      if (!keepsMajority) await drill.useBareMajority();
      let suspect: Node | undefined;
      while (suspect === undefined && !load.isOver) suspect = await drill.bursts(1);
      suspect ??= random.pick(nodes);
      if (keepsMajority) {
        await cluster.kill(suspect);
        await cluster.restart(suspect);
        continue;
      }
      await drill.interrupt(suspect);
      // The nodes now have their full set of files, such as a snapshot and a log, so a read error can hit any of them.
      if (tolerated.has('disk') && !load.isOver && random.fraction() < FAILING_RECOVERY) {
        await drill.failRecoveries();
        await drill.crash();
        await drill.restartAndRead();
      }
    } while (!load.isOver);
  },
});
