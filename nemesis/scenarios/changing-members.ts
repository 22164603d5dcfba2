import { logUniform } from '../../harness/random.ts';
import type { Node } from '../../harness/runtime.ts';
import { scenario, type ScenarioCluster } from '../shared/scenario.ts';
import { linksBetween, orGiveUp, ScenarioAborted } from '../shared/scenario-cluster.ts';
import { REFUSALS_MS } from '../shared/timeouts.ts';

const DURATION_MS = 22_000;
const RETRY_MS = 300;
/** The range of a fault's duration. It is stretched like all waits, so the longer faults outlast an election. */
const FAULT_MS = [30, 600] as const;
/** How long a removed node keeps running and keeps its clients, so that they see it if it goes on serving. Rounds are as far apart. */
const LINGER_MS = [20, 200] as const;
const COMMAND_MS = 2500;
/** The number of writes that a node misses, which is enough for a snapshot if the system takes them often. */
const MISSED_WRITES = 150;
/**
 * The probabilities of the random choices:
 *
 * - `fault`: a fault strikes in the middle of a change.
 * - `learner`: a node rejoins as a learner, and is then promoted.
 * - `again`: the node that has just rejoined is replaced once more, while the others may still be sending to its predecessor.
 * - `restart`: a node that has just rejoined is killed, and restarts from what it has stored about its new cluster.
 */
const SHARES = { fault: 0.5, learner: 0.8, again: 0.5, restart: 0.25 } as const;

/** The kinds of round. Each begins and ends with all nodes as voters. */
const ROUNDS = {
  async leader(changes) {
    await changes.remove(await changes.leader(), { hasFault: true });
    await changes.addAll();
    await changes.transferLeadership();
  },
  async shrink(changes, cluster) {
    while (changes.voters.length > (cluster.keepsMajority ? cluster.nodes.length - 1 : 1)) {
      const node = await changes.removable();
      if (node === undefined) break;
      await changes.remove(node);
    }
    await cluster.writes(3, cluster.successorMs).catch(orGiveUp);
    const [last, other] = changes.voters;
    if (last && !other) {
      await cluster.kill(last);
      await cluster.restart(last);
      await cluster.writes(3, cluster.successorMs).catch(orGiveUp);
    }
    await changes.addAll();
  },
  async commands(changes, cluster) {
    const { random, nodes, keepsMajority } = cluster;
    const leader = await changes.leader();
    const hit = random.pick([leader, random.pick(nodes)]);
    const followers = random.shuffle(nodes).filter((node) => node !== leader);
    const leaving = followers.slice(0, keepsMajority ? 1 : 2);
    // The first removal is requested from a node that is isolated or has only just been restarted.
    const first = leaving[0] as Node;
    await changes.duringFault(keepsMajority ? first : hit, (at) => {
      void cluster.removeMember(first, at);
      return changes.runCommands([at]);
    });
    // The fault may have moved the leadership, and the leader must not be among the last two voters to leave.
    const second = (await changes.leader()) === leaving[1] ? leader : leaving[1];
    const both = second ? [first, second] : [first];
    await Promise.all([
      ...both.map((node) => cluster.removeMember(node, random.pick(nodes))),
      changes.runCommands(nodes),
    ]);
    for (const node of both)
      await changes.remove(node, { staying: nodes.filter((one) => !both.includes(one)) });
    await changes.addAll();
  },
  async snapshot(changes, cluster) {
    const node = await changes.removable();
    if (node === undefined) return;
    await changes.replace(node, async () => {
      const slowDown = cluster.clients.fullSpeed();
      await Promise.all([
        cluster
          .writes(MISSED_WRITES, cluster.successorMs / 2)
          .catch(orGiveUp)
          .finally(slowDown),
        changes.runCommands(changes.voters),
      ]);
    });
  },
} satisfies Record<string, (changes: Changes, cluster: ScenarioCluster) => Promise<void>>;
type Round = keyof typeof ROUNDS;

/**
 * Changes the members as often as the system allows, and injects faults in the middle of the changes. The variant names
 * the first round, and the others follow in random order:
 *
 * ```
 *   leader     remove the leader, with a fault │ add it again │ transfer the leadership, with a fault
 *   shrink     remove all nodes but one │ kill and restart that node │ add the others again
 *   commands   send commands to a node that a fault has just hit │ send several at once │ add the nodes again
 *   snapshot   kill and remove a node │ write at full speed, and run maintenance commands │ add the node again
 * ```
 *
 * A change takes milliseconds, so a fault with a timer of its own would seldom meet one. No fault strikes during a change
 * between one voter and two, because even a correct cluster may then lose its majority for good. The scenario counts as skipped unless a member's list has confirmed a change.
 */
export default scenario({
  name: 'changing-members',
  about: 'removes and adds members many times, with faults and admin commands in the middle of the changes',
  // A node that rejoins must be wiped, which needs the capability `write`.
  needs: ['cut', 'kill', 'write'],
  needsFeatures: ['membership'],
  pacedByElections: true,
  forMembers: true,
  variants: Object.keys(ROUNDS),
  durationMs: DURATION_MS,
  minHealthyNodes: 3,
  async run(cluster, variant) {
    const { random, time } = cluster;
    const changes = new Changes(cluster, time.now() + DURATION_MS * 1e6);
    const rounds = [variant, ...random.shuffle(Object.keys(ROUNDS).filter((name) => name !== variant))];
    try {
      for (let turn = 0; !changes.isOver; turn++) {
        await cluster.sleep(logUniform(...LINGER_MS, random));
        await ROUNDS[rounds[turn % rounds.length] as Round](changes, cluster);
        if (changes.newest && !changes.isOver && random.fraction() < SHARES.again)
          await changes.replace(changes.newest);
      }
    } catch (error) {
      if (!(error instanceof ScenarioAborted) || !changes.hasChanged) throw error;
    }
    if (!changes.hasChanged) throw new ScenarioAborted('no member could be removed');
  },
});

/** The steps of the rounds, which keep track of who the voters are. */
class Changes {
  /** Whether a member's list has confirmed a removal. */
  hasChanged = false;
  /** The node that joined last. */
  newest: Node | undefined;
  readonly #cluster: ScenarioCluster;
  readonly #end: number;
  readonly #removed: Node[] = [];
  /** The nodes that the system has refused to remove. */
  readonly #kept = new Set<Node>();
  /** Whether one of those was the leader. */
  #keepsLeader = false;
  /** How long the latest successful removal took, in milliseconds. */
  #removalMs = 20;

  /** @param end the time after which no round begins, in nanoseconds */
  constructor(cluster: ScenarioCluster, end: number) {
    this.#cluster = cluster;
    this.#end = end;
  }

  get isOver(): boolean {
    return this.#cluster.time.now() >= this.#end;
  }

  get voters(): readonly Node[] {
    return this.#cluster.nodes.filter((node) => !this.#removed.includes(node));
  }

  /** Returns the leader, or a random voter if no leader is known. */
  async leader(): Promise<Node> {
    const { hasElections, random, successorMs } = this.#cluster;
    const leader = hasElections
      ? await this.#cluster.leader(this.voters, successorMs).catch(orGiveUp)
      : undefined;
    return leader ?? random.pick(this.voters);
  }

  /**
   * Returns a random voter that may be removed, if there is one. Of two voters, the leader stays, because the other may
   * never learn that it is alone.
   */
  async removable(): Promise<Node | undefined> {
    const { random, hasElections } = this.#cluster;
    const leader =
      hasElections && (this.voters.length <= 2 || this.#keepsLeader) ? await this.leader() : undefined;
    return random.shuffle(this.voters).find((node) => node !== leader && !this.#kept.has(node));
  }

  /**
   * Asks for the removal of a node until a list confirms it. If none does, the node stays a voter, and is not tried again.
   * `staying` are the voters that no other request may have removed.
   */
  async remove(node: Node, { hasFault = false, isDown = false, staying = this.voters } = {}): Promise<void> {
    const cluster = this.#cluster;
    const { random, time } = cluster;
    if (this.#kept.has(node) || (this.#keepsLeader && !isDown && node === (await this.leader()))) return;
    let strikes = hasFault && this.voters.length >= 3;
    for (const end = time.now() + REFUSALS_MS * 1e6; ;) {
      const others = staying.filter((other) => other !== node);
      const leader = await this.leader();
      // Some systems forward the request to the leader, and others refuse it.
      const at = (leader === node && isDown) || random.fraction() < 0.4 ? random.pick(others) : leader;
      const since = time.now();
      const asked = cluster.removeMember(node, at).then((isAccepted) => {
        if (isAccepted && !strikes) this.#removalMs = (time.now() - since) / 1e6;
        return isAccepted;
      });
      if (strikes && (await this.#isUnderWay(asked, this.#removalMs))) {
        await this.#strike(
          isDown ? others : [leader, leader, node, random.pick(others)],
          isDown ? undefined : node,
        );
        await asked;
        strikes = false;
      }
      const isAccepted = await asked;
      if (await this.#isRemoved(node, others, isAccepted)) break;
      if (time.now() >= end) {
        this.#kept.add(node);
        this.#keepsLeader ||= cluster.hasElections && node === leader;
        await cluster.restart(node);
        return await this.#add(node, 'voter');
      }
      await cluster.sleep(RETRY_MS / cluster.pace);
    }
    this.hasChanged = true;
    this.#removed.push(node);
  }

  /** Kills a node, removes it, and adds a new member in its place. */
  async replace(node: Node, meanwhile?: () => Promise<void>): Promise<void> {
    await this.#cluster.kill(node);
    await this.remove(node, { hasFault: this.#happens(SHARES.fault / 2), isDown: true });
    await meanwhile?.();
    await this.addAll();
    await this.#cluster.restart(node);
  }

  /** Adds the removed nodes again, one at a time. */
  async addAll(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.sleep(logUniform(...LINGER_MS, cluster.random));
    for (const node of cluster.random.shuffle(this.#removed)) {
      // A second voter is needed for every write from the moment that it is added, so it should catch up first.
      if (this.voters.length === 1 || this.#happens(SHARES.learner)) await this.#add(node, 'learner');
      await this.#add(node, 'voter');
      this.#removed.splice(this.#removed.indexOf(node), 1);
      this.newest = node;
      if (!this.isOver && this.#happens(SHARES.restart)) await this.#restartNewMember(node);
    }
  }

  async #restartNewMember(node: Node): Promise<void> {
    const cluster = this.#cluster;
    if (cluster.keepsMajority && this.voters.length < 3) return;
    // A command may make the node take its first snapshot, which must contain the members too.
    if (this.#happens(0.5)) await this.runCommands([node]);
    await cluster.kill(node);
    await cluster.restart(node);
  }

  /** Runs a command that needs the leader, such as a transfer of the leadership, and interrupts it with a fault. */
  async transferLeadership(): Promise<void> {
    const cluster = this.#cluster;
    const { random, time, commands, nodes } = cluster;
    const [name] = random.shuffle(commands).flatMap((one) => (one.atLeader ? one.name : []));
    if (name === undefined) return;
    // The first run shows how long the command takes.
    const first = await this.leader();
    const since = time.now();
    if (!(await cluster.command(name, first, COMMAND_MS))) return;
    const ms = (time.now() - since) / 1e6;
    const leader = await this.leader();
    const running = cluster.command(name, leader, COMMAND_MS);
    const victim = random.pick([leader, random.pick(nodes)]);
    if (await this.#isUnderWay(running, ms)) await this.#strike([victim], victim);
    await running;
  }

  /** Runs up to three different maintenance commands at once, at random nodes. */
  async runCommands(among: readonly Node[]): Promise<void> {
    const cluster = this.#cluster;
    const some = cluster.random.shuffle(cluster.commands).slice(0, 3);
    await Promise.all(some.map(({ name }) => cluster.command(name, cluster.random.pick(among), COMMAND_MS)));
  }

  /** Isolates a node and calls `send` at once, or kills it and calls `send` as soon as it is ready again. */
  async duringFault(node: Node, send: (at: Node) => Promise<unknown>): Promise<void> {
    const cluster = this.#cluster;
    if (this.#happens(0.5)) {
      await cluster.kill(node);
      await cluster.restart(node);
      return void (await send(node));
    }
    const heal = await cluster.cut(linksBetween([node], cluster.nodes));
    await Promise.all([send(node), cluster.sleep(logUniform(...FAULT_MS, cluster.random)).then(heal)]);
  }

  async #add(node: Node, as: 'voter' | 'learner'): Promise<void> {
    const cluster = this.#cluster;
    const strikes = !this.isOver && this.voters.length >= 2 && this.#happens(SHARES.fault / 2);
    const victims = strikes ? [await this.leader(), cluster.random.pick(this.voters)] : [];
    const accepted = Promise.withResolvers<void>();
    const joined = cluster.returnMember(node, as, accepted.resolve);
    if (strikes && (await Promise.race([accepted.promise.then(() => true), joined.then(() => false)])))
      await this.#strike(victims, undefined);
    if (!(await joined)) throw new ScenarioAborted(`${node.name} could not join`);
  }

  /** Waits for a random part of the time that a request usually takes, and resolves with false if it is refused by then. */
  async #isUnderWay(request: Promise<boolean>, usualMs: number): Promise<boolean> {
    const { random, time } = this.#cluster;
    const moment = time.sleep(usualMs * (0.2 + random.fraction())).then(() => true);
    return await Promise.race([moment, request]);
  }

  /**
   * Kills or isolates one of the candidates for a short time.
   *
   * @param spare the only node that may fail if a majority must stay up, if there is one
   */
  async #strike(candidates: readonly Node[], spare: Node | undefined): Promise<void> {
    const cluster = this.#cluster;
    const node = cluster.keepsMajority ? spare : cluster.random.pick(candidates);
    if (node === undefined) return;
    const undo = this.#happens(0.5)
      ? await cluster.cut(linksBetween([node], cluster.nodes))
      : await cluster.kill(node).then(() => () => cluster.restart(node));
    await cluster.sleep(logUniform(...FAULT_MS, cluster.random));
    await undo();
  }

  /** Asks the other voters whether a node is gone. If its removal was accepted, they get some time to learn of it. */
  async #isRemoved(node: Node, others: readonly Node[], isAccepted: boolean): Promise<boolean> {
    const cluster = this.#cluster;
    const look = async () => (await cluster.isRemoved(node, cluster.random.pick(others))) || undefined;
    const withinMs = isAccepted ? cluster.successorMs * cluster.pace : 0;
    return (await cluster.until(`the removal of ${node.name}`, look, withinMs).catch(orGiveUp)) ?? false;
  }

  #happens(share: number): boolean {
    return this.#cluster.random.fraction() < share;
  }
}
