import { majorityOf } from '../../harness/quorum.ts';
import { logUniform } from '../../harness/random.ts';
import type { Tolerated } from '../../harness/fault.ts';
import type { Link, Node } from '../../harness/runtime.ts';
import { backgroundFaults } from '../shared/background-faults.ts';
import { scenario, type ScenarioCluster } from '../shared/scenario.ts';
import { linksBetween, linksFrom, linksTo, ScenarioAborted } from '../shared/scenario-cluster.ts';

const DURATION_MS = 5500;
/**
 * Timing settings, from which each injection picks its values at random. `GAPS_MS` lists choices for the mean time
 * between two short faults of the scenario, and `LONGEST_MS` lists choices for the maximum duration of such a fault.
 */
const GAPS_MS = [50, 120, 120, 300] as const;
const LONGEST_MS = [300, 700, 700, 2000, 2000, 4000] as const;
/**
 * The scenario delays one kind of message at a time, and occasionally switches to another kind. The mean time between
 * two switches is picked from this list.
 */
const LATE_MS = [200, 400, 1500, Infinity] as const;
/** The probability that a short fault in this scenario hits the same node as the previous fault did. */
const SAME_NODE = 0.25;
/**
 * How often a cluster of four or more nodes stays split into halves throughout the scenario, as a fraction of all
 * injections.
 */
const SPLIT = 0.25;

/** The nodes and links that are hit by one step of the scenario, such as a crash or a pause. */
interface Target {
  readonly cluster: ScenarioCluster;
  /**
   * The nodes that the step hits. The step was triggered by an event on the first node, and the list sometimes includes
   * other nodes as well.
   */
  readonly nodes: readonly Node[];
  /** Some of the links to or from the first of `nodes`. */
  readonly links: readonly Link[];
  /** Returns a random duration, in ms. */
  readonly ms: () => number;
}

interface Step {
  readonly needs?: Tolerated;
  run(target: Target): Promise<void>;
}

/** Creates a scenario step that starts a fault with `begin` and undoes the fault after a random time. */
const lasting = (needs: Tolerated, begin: (target: Target) => Promise<() => Promise<void>>): Step => ({
  needs,
  async run(target) {
    const undo = await begin(target);
    await target.cluster.sleep(target.ms());
    await undo();
  },
});

/** Kills the nodes, and restarts each of them after its own delay. */
async function crash({ cluster, nodes }: Target, downMs: () => number): Promise<void> {
  await cluster.kill(...nodes);
  await Promise.all(nodes.map((node) => cluster.sleep(downMs()).then(() => cluster.restart(node))));
}

const restart: Step = { run: (target) => crash(target, () => 0) };
const hangAndCrash: Step = {
  needs: 'pause',
  async run(target) {
    const { cluster, nodes, ms } = target;
    await cluster.stallSyncs(nodes, ms());
    await crash(target, () => (cluster.random.fraction() < 0.3 ? ms() : 0));
  },
};

const STEPS: readonly Step[] = [
  restart,
  hangAndCrash,
  hangAndCrash,
  { run: (target) => crash(target, target.ms) },
  lasting('pause', async ({ cluster, nodes }) => {
    await cluster.pause(...nodes);
    return () => cluster.resume(...nodes);
  }),
  lasting('shape', ({ cluster, links }) => cluster.hold(links)),
  lasting('cut', ({ cluster, links }) => cluster.cut(links)),
];

/**
 * Injects several short faults per second. Each fault is triggered by an event of a random kind, and hits a node that
 * took part in the event. Every injection uses a random subset of the kinds of steps and has its own pace ("Swarm
 * testing", Groce et al., 2012).
 *
 * ```
 *   n1  ───░░░░░╳──────────────┤ cut ├───────╳─╳────────     ░ its syncs hang, and it keeps answering
 *   n2  ─────────────╳      ─────────░░░░╳      ────────     ╳ crashes
 *   n3  ──┤ paused ├──────────────────╳─────┤ held ├────
 * ```
 *
 * While its disk hangs, a buggy node may respond to retries and queries with data that exists only in memory, and the
 * crash then loses that data. Without the hang, this window lasts only a few milliseconds. Outside the simulation, the
 * only steps are kills.
 */
export default scenario({
  name: 'chaos',
  about: 'kills nodes several times per second; the simulation adds disk, pause, network and clock faults',
  needs: ['kill'],
  pacedByElections: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 1,
  async run(cluster) {
    const { random, nodes, time, tolerated, keepsMajority } = cluster;
    const end = time.now() + DURATION_MS * 1e6;
    const happens = (share: number): boolean => random.fraction() < share;
    // Pausing is useful even if the cluster is a single Node.js program, because requests pile up during the pause and
    // then arrive all at once.
    const isUseful = (needs: Tolerated): boolean =>
      nodes.length > 1 || (needs === 'pause' && tolerated.has('disk'));
    const possible = STEPS.filter(
      ({ needs }) => needs === undefined || (tolerated.has(needs) && isUseful(needs)),
    );
    const steps = [random.pick(possible), ...possible.filter(() => happens(0.35))];
    const [gapMs, longestMs] = [random.pick(GAPS_MS), random.pick(LONGEST_MS)];
    /**
     * Each step of the scenario targets one node. `spread` is the probability that any given other node is hit as well.
     */
    const spread = random.pick([0, 0, 0.4]);
    const minority = nodes.length - majorityOf(nodes.length);
    const mostBusy = keepsMajority ? minority : nodes.length;
    if (mostBusy === 0)
      throw new ScenarioAborted('a majority must stay up, and the cluster is too small to lose a node');
    const ms = (): number => logUniform(longestMs / 15, longestMs, random);
    const lateMs = random.pick(LATE_MS);
    const busy = new Set<Node>();
    const running = new Set<Promise<void>>();
    const failures: unknown[] = [];
    const occupy = (hit: readonly Node[], work: Promise<unknown>): void => {
      for (const one of hit) busy.add(one);
      const step: Promise<void> = work
        .catch((error: unknown) => void failures.push(error))
        .then(() => {
          for (const one of hit) busy.delete(one);
          running.delete(step);
        });
      running.add(step);
    };
    const begin = (node: Node): void => {
      const step = random.pick(steps);
      const others = random.shuffle(nodes).filter((other) => other !== node);
      const hit = [node, ...others.filter(() => happens(spread))]
        .filter((one) => !busy.has(one))
        .slice(0, Math.max(0, mostBusy - busy.size));
      if (hit[0] !== node) return;
      const peers = happens(0.5) ? others : others.slice(0, 1 + random.below(others.length));
      const links = random.pick([linksFrom(node, peers), linksTo(node, peers), linksBetween([node], peers)]);
      occupy(hit, step.run({ cluster, nodes: hit, links, ms }));
    };
    try {
      using _ = backgroundFaults(cluster, (node, fault) => {
        if (!busy.has(node)) occupy([node], fault());
      });
      if (tolerated.has('cut') && !keepsMajority && nodes.length >= 4 && happens(SPLIT)) {
        const order = random.shuffle(nodes);
        await cluster.cut(linksBetween(order.splice(0, nodes.length >> 1), order));
      }
      for (let last: Node | undefined; time.now() < end;) {
        const node = await cluster.next('any', gapMs);
        if (happens(gapMs / lateMs)) cluster.delayMessages();
        if (running.size > minority) continue;
        last = (happens(SAME_NODE) ? last : node) ?? random.pick(nodes);
        begin(last);
      }
    } catch (error) {
      failures.push(error);
    }
    await Promise.all(running);
    // Ignore scenario steps that were aborted because the run's fault phase ended. The scenario still counts as
    // injected, because of the steps that it had already performed.
    for (const error of failures) if (!(error instanceof ScenarioAborted)) throw error;
  },
});
