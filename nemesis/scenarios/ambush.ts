import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { nextMinority } from '../shared/minority.ts';
import { scenario, type ScenarioCluster, type Undo } from '../shared/scenario.ts';
import { linksBetween, linksFrom, linksTo, orGiveUp } from '../shared/scenario-cluster.ts';

const DURATION_MS = 5500;
/** The kinds of node activity that can trigger the ambush. Each injection chooses one of them. */
const ACTIVITIES = ['answer', 'late write', 'sync', 'sync', 'write'] as const;
/**
 * The probability that a failover is interrupted by another failover before clients can write again. If the system has
 * elections, each injection picks one value from this list.
 */
const INTERRUPTS = [0, 0.3, 0.75] as const;
const WAIT_MS = [100, 900] as const;
const STALL_MS = [20, 300] as const;
/**
 * The timing for isolating a node gradually. The node can still send messages for `sendsMs`, but its incoming messages
 * are delayed by a time in the range `lateMs`. It may therefore mistake a late reply for the reply to a newer message.
 */
const FADE = { sendsMs: 110, lateMs: [200, 500] } as const;
/** The time that a response needs to reach its client. */
const ANSWER_MS = 15;

/**
 * Lets the cluster keep its leader while messages are delayed and disks are slow. As soon as a node does something
 * unusual, such as truncating its log because of a late message, the leader is isolated. If there is no leader, a node
 * that has just responded is isolated instead.
 *
 * ```
 *   n1  ── leads ──╮──────────────────┤ isolated ├────
 *   n2  ───────────╰─ late ─▶ writes ─── leads ───────
 *   n3  ──────────────────────────────────────────────
 * ```
 *
 * If the node's action was incorrect, the next heartbeat would repair it, so a failover at a random time would nearly
 * always come too late to expose it.
 */
export default scenario({
  name: 'ambush',
  about: 'delays messages until a node does something unusual, then isolates it or the leader at once',
  needs: ['cut', 'shape', 'kill'],
  pacedByElections: true,
  continuous: true,
  durationMs: DURATION_MS,
  minHealthyNodes: 3,
  async run(cluster) {
    const { random, nodes, time, clients, keepsMajority, hasElections, successorMs } = cluster;
    const end = time.now() + DURATION_MS * 1e6;
    const happens = (share: number): boolean => random.fraction() < share;
    const activity = random.pick(ACTIVITIES);
    const interrupts = hasElections ? random.pick(INTERRUPTS) : 0;
    let outside: readonly Node[] = [];
    let heal: Undo | undefined;
    const inside = (): readonly Node[] => nodes.filter((node) => !outside.includes(node));
    const leader = async (withinMs = 0) =>
      hasElections ? cluster.leader(inside(), withinMs).catch(orGiveUp) : undefined;
    const serves = (withinMs: number) => cluster.writes(2, withinMs).then(() => true, orGiveUp);
    const isolate = async (some: readonly Node[], fades = false): Promise<void> => {
      await heal?.();
      outside = some;
      // Let the clients of the isolated nodes send only reads. Otherwise they would block on a write, and would never
      // get to send a read that might return stale data.
      const allowWrites = clients.readOnly(outside);
      const undo = await (fades
        ? fade(cluster, outside, inside())
        : cluster.cut(linksBetween(outside, inside())));
      heal = () => undo().then(allowWrites);
    };

    /**
     * Waits until a failover is under way. At random, it waits either for an event on some node, or until shortly after
     * a new leader has been elected. If it waited for an event, it returns the node on which the event occurred.
     */
    const partOfFailover = async (): Promise<Node | undefined> => {
      if (happens(0.4)) return cluster.next('unusual', 600, 'sync');
      if (happens(0.4)) return cluster.next('any', 250);
      await leader(successorMs);
      await cluster.sleep(logUniform(1, 80, random));
    };

    const strike = async (suspect: Node | undefined): Promise<void> => {
      // Pause the clients. Otherwise they would all get stuck waiting for the old leader, and no client would be free
      // to send requests to the new leader.
      const resumeClients = clients.pause(nodes);
      const [led, before, fades] = [await leader(), outside, !suspect && happens(0.6)];
      await isolate(
        nextMinority(cluster, outside, led ?? (activity === 'answer' ? suspect : undefined), suspect),
        fades,
      );
      if (!fades && !keepsMajority && happens(0.35)) {
        const crashing = inside().filter((node) => !before.includes(node));
        await cluster.stallSyncs(crashing, 0);
        await cluster.kill(...crashing);
        await cluster.restart(...crashing);
      }
      while (happens(interrupts) && time.now() < end) {
        const spared = await partOfFailover();
        await isolate(nextMinority(cluster, outside, await leader(), spared));
      }
      await cluster.sleep(ANSWER_MS);
      await leader(successorMs);
      resumeClients();
      cluster.burst();
      if (await serves(hasElections ? successorMs / 3 : successorMs)) return cluster.sleep(ANSWER_MS);
      await isolate([]);
      await serves(successorMs);
      await cluster.sleep(successorMs / 4);
    };

    while (time.now() < end) {
      await isolate([]);
      const endDelays = cluster.delayMessages('rare');
      cluster.burst();
      if (happens(0.7))
        cluster.stallSyncs([random.pick(nodes)], logUniform(...STALL_MS, random)).catch(orGiveUp);
      const suspect = await cluster.next('unusual', logUniform(...WAIT_MS, random), activity);
      endDelays();
      // Force a failover if a node did something unusual, or if the scenario is about to end. Otherwise, force one only
      // occasionally, and only if the cluster is acknowledging writes.
      if (suspect || (happens(0.3) && (await serves(successorMs))) || time.now() >= end)
        await strike(suspect);
    }
  },
});

async function fade(
  cluster: ScenarioCluster,
  these: readonly Node[],
  others: readonly Node[],
): Promise<Undo> {
  const lateMs = Math.round(logUniform(...FADE.lateMs, cluster.random));
  const undelay = await cluster.delay(
    these.flatMap((node) => linksTo(node, others)),
    lateMs,
  );
  await cluster.sleep(FADE.sendsMs);
  const uncut = await cluster.cut(these.flatMap((node) => linksFrom(node, others)));
  return () => undelay().then(uncut);
}
