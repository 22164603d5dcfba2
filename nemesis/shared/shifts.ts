import { majorityOf } from '../../harness/quorum.ts';
import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { backgroundFaults } from './background-faults.ts';
import { linksBetween, linksTo, orGiveUp, type ScenarioCluster, type Undo } from './scenario-cluster.ts';

/**
 * The way in which a node is kept outside the majority. Apart from being `cut` off, `paused` or `killed`, it can be:
 *
 * - `held`: its messages are held back, and arrive when it returns.
 * - `bridged`: it still reaches the nodes that stay in the majority, so two majorities exist at once.
 * - `frayed`: half of its links are cut, each in one direction.
 * - `deaf`: it can send but not receive.
 * - `frozen`: it is paused and held. When it resumes, it has new client requests, but no messages from its peers yet.
 * - `behind`: it is frozen with unread messages, so it later mistakes old replies for new ones.
 */
type Absence = 'cut' | 'held' | 'bridged' | 'frayed' | 'deaf' | 'paused' | 'frozen' | 'behind' | 'killed';

/**
 * The settings that control the random choices of {@link shiftMajorities}. A turn is a period in which one majority
 * serves and the other nodes are separated from it. Unless stated otherwise, each number is a fraction of all turns.
 */
export interface Style {
  readonly absences: readonly Absence[];
  /**
   * If this is set, the scenario waits for a new leader after each change of majority. The value is the probability of
   * switching straight to the next majority afterward, instead of first reconnecting all nodes for a while.
   */
  readonly deposes?: number;
  /**
   * The probability that a new majority includes the nodes that were excluded from the previous majority. In the
   * remaining cases, its members are chosen at random.
   */
  readonly alternates: number;
  /** The probability that the majority's newest members are excluded again at the next change of majority. */
  readonly returns?: number;
  /** The probability that the current leader, if there is one, is excluded from the next majority. */
  readonly withoutLeader: number;
  /** The probability that all nodes are reconnected after a majority has failed to acknowledge writes in time. */
  readonly complete: number;
  /**
   * The probability that the scenario keeps the current majority instead of choosing a new one. A majority that failed
   * to acknowledge writes in time is never kept.
   */
  readonly stays: number;
  /**
   * When the majority changes, some nodes belong to both the old and the new majority. This is the probability that
   * those nodes crash and restart immediately.
   */
  readonly crashes: number;
  /**
   * The probability that the scenario waits for a majority to acknowledge some writes before replacing it. In the
   * remaining cases, the scenario waits for an event of a randomly chosen kind.
   */
  readonly writes: number;
  /**
   * A change of majority can be triggered by an event. This is the maximum time to wait for the event, in ms. Set it to
   * make the majority change quickly. Setting it also disables the random delays of messages.
   */
  readonly turnMs?: number;
  /** Called at the beginning of each turn, that is, each time a majority has been chosen. */
  readonly onTurn?: (cluster: Turn) => void;
}

export interface Turn {
  /** The nodes that are neither down nor being started. */
  readonly running: readonly Node[];
  /** Prevents the node from being killed or paused until `work` has finished. */
  reserve(node: Node, work: Promise<unknown>): void;
}

export const SHIFTS_MS = 5500;
/**
 * After each change of majority, the scenario may choose new kinds of message to delay. Each injection picks the
 * probability of this from the list.
 */
const DELAY_SHARES = [0, 0.3, 0.8, 0.8] as const;
/**
 * The settings for surges, in which clients write at full speed just before the majority changes. In each element,
 * `writes` is the size of a surge, and `share` is the probability that a run of the scenario includes that surge. A
 * surge makes the nodes outside the majority miss a snapshot, and ensures that many operations are in progress when the
 * majority changes.
 */
const SURGES = [
  { share: 0.6, writes: 8 },
  { share: 0.5, writes: 25 },
] as const;
/**
 * Sometimes a node's disk hangs just before the node crashes, so that anything it acknowledges during the hang is lost.
 * `share` is the probability of a hang, and `ms` is the range of its duration.
 */
const STALL = { share: 0.4, ms: [20, 500] } as const;

/**
 * A `frozen` node is paused, and its incoming messages are held back. It is brought back in three stages: its clients
 * send requests, the node resumes, and the held messages are delivered. This is the minimum and maximum delay between
 * two stages.
 */
const THAW_MS = [10, 200] as const;
/**
 * One way to exclude a node, called `behind`, is to pause it with unread messages in its sockets. Its incoming messages
 * are held back for a time in this range, and are delivered once the node has been paused.
 */
const UNREAD_MS = [20, 120] as const;

/**
 * Repeatedly chooses a majority of the minimum size and separates the other nodes from it, for a total of
 * {@link SHIFTS_MS}.
 */
export async function shiftMajorities(cluster: ScenarioCluster, style: Style): Promise<void> {
  const { random, nodes, time, keepsMajority } = cluster;
  const end = time.now() + SHIFTS_MS * 1e6;
  const withinMs = Math.min(cluster.successorMs, SHIFTS_MS);
  const happens = (share: number): boolean => random.fraction() < share;
  const reserved = new Map<Node, Promise<void>>();
  // Errors are ignored, because a node that fails to start is retried when the scenario ends.
  const reserve = (node: Node, work: Promise<unknown>): void =>
    void reserved.set(
      node,
      work.catch(() => {}).then(() => void reserved.delete(node)),
    );
  /** The nodes that are down, each with the function that brings it back. */
  const down = new Map<Node, Undo>();
  const isRunning = (node: Node): boolean => !down.has(node) && !reserved.has(node);
  const bringBack = (node: Node): void => {
    reserve(node, (down.get(node) as Undo)());
    down.delete(node);
  };
  const takeDown = {
    async killed(...some: readonly Node[]) {
      for (const node of some) down.set(node, () => cluster.restart(node));
      await cluster.kill(...some);
    },
    async paused(node: Node) {
      down.set(node, () => cluster.resume(node));
      await cluster.pause(node);
    },
    async behind(node: Node) {
      down.set(node, async () => {});
      const deliver = await cluster.hold(linksTo(node, nodes));
      await cluster.sleep(logUniform(...UNREAD_MS, random));
      await takeDown.frozen(node, deliver);
    },
    async frozen(node: Node, whenPaused?: Undo) {
      // Pause the node's clients first. Otherwise, by the time it resumes, they would all be waiting for responses to
      // old requests or for a new connection.
      const resumeClients = cluster.clients.pause([node]);
      await cluster.pause(node);
      await whenPaused?.();
      const deliver = await cluster.hold(linksTo(node, nodes));
      down.set(node, async () => {
        resumeClients();
        await cluster.sleep(logUniform(...THAW_MS, random)).catch(orGiveUp);
        await cluster.resume(node);
        await cluster.sleep(logUniform(...THAW_MS, random)).catch(orGiveUp);
        await deliver();
      });
    },
  };
  let outside: readonly Node[] = [];
  let outsideBefore = outside;
  let blocks: Undo[] = [];
  let isStuck = false;
  const surges = SURGES.filter(({ share }) => happens(share)).map(({ writes }) => writes);
  const delayShare = style.turnMs ? 0 : random.pick(DELAY_SHARES);

  const awaitLeader = (ms: number) =>
    cluster
      .leader(
        nodes.filter((node) => !outside.includes(node)),
        ms,
      )
      .catch(orGiveUp);

  const shift = async (isComplete: boolean): Promise<void> => {
    const [before, earlierBlocks] = [outside, blocks];
    const order = random.shuffle(nodes);
    if (happens(style.alternates))
      order.sort((a, b) => Number(before.includes(a)) - Number(before.includes(b)));
    if (happens(style.returns ?? 0))
      order.sort((a, b) => Number(outsideBefore.includes(b)) - Number(outsideBefore.includes(a)));
    outsideBefore = before;
    if (!isComplete && happens(style.withoutLeader)) {
      const leader = await awaitLeader(style.deposes ? withinMs : 0);
      // This call throws if the run's fault phase has ended in the meantime, so that no new fault starts after that
      // phase.
      await cluster.sleep(0);
      order.sort((a, b) => Number(b === leader) - Number(a === leader));
    }
    outside = isComplete ? [] : order.slice(0, nodes.length - majorityOf(nodes.length));
    const inside = nodes.filter((node) => !outside.includes(node));
    const crashing =
      !keepsMajority && happens(style.crashes) ? inside.filter((node) => !before.includes(node)) : [];
    if (happens(STALL.share)) await cluster.stallSyncs(crashing, logUniform(...STALL.ms, random));
    blocks = [];
    const release = async (): Promise<void> => {
      for (const node of inside) if (down.has(node)) bringBack(node);
      for (const undo of earlierBlocks) await undo();
    };
    if (keepsMajority) {
      await release();
      await Promise.all(inside.map(async (node) => reserved.get(node)));
    }
    for (const node of outside.filter((one) => !down.has(one))) {
      const absence = random.pick(style.absences);
      const apart = absence === 'bridged' ? inside.filter((one) => before.includes(one)) : inside;
      const all = absence === 'deaf' ? linksTo(node, apart) : linksBetween([node], apart);
      const links = all.filter(() => absence !== 'frayed' || happens(0.5));
      if (absence in takeDown && isRunning(node)) await takeDown[absence as keyof typeof takeDown](node);
      else
        blocks.push(
          await (absence === 'held' || absence === 'bridged' ? cluster.hold(links) : cluster.cut(links)),
        );
    }
    await takeDown.killed(...crashing.filter(isRunning));
    await release();
  };

  try {
    using _ = backgroundFaults(cluster, (node, fault) => {
      if (isRunning(node)) reserve(node, fault());
    });
    do {
      const rests = style.deposes !== undefined && outside.length > 0 && !happens(style.deposes);
      if (isStuck || outside.length === 0 || !happens(style.stays))
        await shift(rests || (isStuck && happens(style.complete)));
      isStuck = false;
      if (happens(delayShare)) cluster.delayMessages();
      style.onTurn?.({ running: nodes.filter(isRunning), reserve });
      if (style.deposes) await (rests ? cluster.sleep(withinMs / 8) : awaitLeader(cluster.successorMs));
      if (happens(style.writes)) {
        const count = random.pick([1, 2, 3, 5]);
        isStuck = !(await cluster.writes(count, withinMs).then(() => true, orGiveUp));
        // Let the clients run at full speed only if several writes have just succeeded. If writes are not succeeding,
        // the clients would produce a flood of reads and failures until the wait times out.
        if (!isStuck && count > 1 && surges.length > 0 && happens(0.5)) {
          const slowDown = cluster.clients.fullSpeed();
          await cluster.writes(surges.pop() as number, withinMs).catch(orGiveUp);
          slowDown();
        }
        await (happens(0.3) ? cluster.next('one kind', withinMs / 10) : cluster.sleep(0));
      } else await cluster.next('one kind', style.turnMs ?? withinMs / 2);
    } while (time.now() < end);
  } finally {
    for (const undo of blocks) await undo();
    for (const node of down.keys()) bringBack(node);
    await Promise.all(reserved.values());
  }
}
