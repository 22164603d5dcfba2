import {
  whyNoNodeToSpare,
  type Evidence,
  type Fault,
  type FaultContext,
  type Injection,
  type Members,
} from '../harness/fault.ts';
import type { Node } from '../harness/runtime.ts';
import type { ClusterMember } from '../harness/system.ts';
import { confirmed, indeterminate, messageOf, namesIn, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { randomTargets } from './shared/targets.ts';
import { OCCASIONAL } from './shared/swarm-weights.ts';

/**
 * How long to keep trying to remove a member. Systems reject changes while members are unreachable, and etcd does so
 * for five seconds after it loses a member.
 */
const removeMs = 12_000;
const againMs = 250;
/** How long the other nodes may take to learn about a membership change, in addition to the time for an election. */
const hearMs = 2000;
const VARIANTS = ['one', 'minority', 'leader', 'replace', 'learner'];

/**
 * Removes members from the cluster and adds them again. Membership changes are a frequent cause of lost writes, because
 * they interact with concurrent operations, quorums and state transfer to new members.
 *
 * ```
 *   one, minority, leader   runs │ removed, one after the other ────────────────┤ rejoins with empty data
 *   replace                 runs │ dies with its disk, and is removed ──────────┤ a new member joins
 *   learner                 runs │ dies with its disk, and is removed │ a learner joins ─┤ and becomes a voter
 * ```
 *
 * Regardless of `--quorum`, a majority of the members always keep their data, because otherwise no member could rejoin.
 * The clients of removed nodes connect to the remaining nodes.
 */
const membership: Fault = {
  name: 'membership',
  about: 'removes members from the cluster and adds them again, or replaces them',
  confirmedBy: 'the member list is read back from another node',
  // The fault itself does not need the capability `write`. A particular system may still need that capability, in order
  // to tell a new member that it is joining an existing cluster.
  needs: ['kill'],
  swarmWeight: OCCASIONAL,
  needsFeatures: ['membership'],
  variants: VARIANTS,
  variantsOf: ({ membership }) => VARIANTS.filter((variant) => variant !== 'learner' || membership?.promote),
  whySkipped: (_, { nodes }) => whyNoNodeToSpare({ nodes, keepsMajority: true }),
  async inject(context, variant): Promise<Injection> {
    const { members } = context.features;
    if (members === undefined) return nothing('this system does not support membership changes');
    if (variant === 'learner' && !members.learners) return nothing('this system has no learners');
    const replaces = variant === 'replace' || variant === 'learner';
    const targets = await randomTargets({ ...context, quorum: 'never' }, replaces ? 'one' : variant);
    if ('none' in targets) return nothing(targets.none);
    const change = new MembershipChange(context, members, targets.nodes);
    for (const node of replaces ? change.nodes : []) {
      context.note(`kill ${node.name}, to replace it`, [node.name]);
      await node.kill();
    }
    const refused = await change.remove();
    if (change.removed.length === 0) {
      if (replaces) await Promise.all(change.nodes.map((node) => node.start()));
      return nothing(
        `no member could be removed: ${refused}`,
        change.nodes.map(({ name }) => name),
      );
    }
    const reconnect = context.clients.redirect(change.removed);
    // If the nodes fail to join as learners, ignore the error, because they try to join again when the fault is healed.
    const learning = variant === 'learner' ? change.join('learner').catch(() => {}) : undefined;
    const names = change.removed.map(({ name }) => name);
    return {
      what: replaces
        ? `${names.join(' ')} replaced${variant === 'learner' ? ' by a learner' : ''}`
        : names.join(' '),
      nodes: names,
      evidence: await probed(() => change.evidenceOfRemoval()),
      heal: once(async () => {
        await learning;
        await change.join('voter');
        reconnect();
        return probed(() => change.evidenceOfReturn());
      }),
    };
  },
};

export default membership;

/** Removes some nodes from the cluster one at a time, and later adds them again. */
class MembershipChange {
  readonly nodes: readonly Node[];
  /** The nodes that have been removed so far. */
  readonly removed: Node[] = [];
  readonly #context: FaultContext;
  readonly #members: Members;
  /** Maps the name of each removed node to its former entry in the cluster's member list. */
  readonly #before = new Map<string, ClusterMember>();

  constructor(context: FaultContext, members: Members, nodes: readonly Node[]) {
    this.#context = context;
    this.#members = members;
    this.nodes = nodes;
  }

  /** Removes the nodes one at a time. If a node cannot be removed, returns the reason. */
  async remove(): Promise<string | undefined> {
    for (const node of this.nodes) {
      const refused = await this.#removeOne(node);
      if (refused !== undefined) return refused;
    }
    return undefined;
  }

  async #removeOne(node: Node): Promise<string | undefined> {
    const { time, signal } = this.#context;
    // A follower only says that it is not the leader, so the last error of every node is kept.
    const errors = new Map<Node, string>();
    for (const end = time.now() + removeMs * 1e6; time.now() < end && !signal.aborted;) {
      // The node itself comes last. It may be a leader to which the others do not forward the request.
      const isRunning = (await node.state()) === 'running';
      for (const at of [...(await this.#others()), ...(isRunning ? [node] : [])]) {
        try {
          const member = memberFor(node, await this.#members.list(at));
          // The node may no longer be a member, because an earlier attempt to remove it may have succeeded without
          // returning a response.
          if (member === undefined && this.#before.has(node.name)) return void this.removed.push(node);
          if (member === undefined) throw new Error(`${at.name} does not list ${node.name} as a member`);
          if (!this.#before.has(node.name)) this.#before.set(node.name, member);
          await this.#members.remove(node, at);
          return void this.removed.push(node);
        } catch (error) {
          errors.set(at, messageOf(error));
        }
      }
      await time.sleep(againMs, signal).catch(() => {});
    }
    return [...new Set(errors.values())].join('; ') || 'no other node is running';
  }

  /** Adds the removed nodes back one at a time, because systems allow only one membership change at once. */
  async join(as: ClusterMember['role']): Promise<void> {
    for (const node of this.removed) await this.#members.join(node, as, this.#context.note);
  }

  evidenceOfRemoval(): Promise<Evidence> {
    return this.#listedBy('still lists', 'no longer lists', (node, members) => {
      const member = memberFor(node, members);
      return member === undefined || member.id !== this.#before.get(node.name)?.id;
    });
  }

  evidenceOfReturn(): Promise<Evidence> {
    return this.#listedBy(
      'does not list',
      'once again lists',
      (node, members) => memberFor(node, members)?.role === 'voter',
    );
  }

  /**
   * Confirms a membership change by querying the unaffected nodes for their member lists. The first of these nodes
   * received the change request, so it is queried last.
   */
  async #listedBy(
    not: string,
    does: string,
    holds: (node: Node, members: readonly ClusterMember[]) => boolean,
  ): Promise<Evidence> {
    const { time, scenario } = this.#context;
    const names = this.removed.map(({ name }) => name).join(' ');
    let why = 'no other node is running';
    for (const end = time.now() + (hearMs + scenario.maxElectionMs) * 1e6; ; await time.sleep(50)) {
      for (const at of (await this.#others()).toReversed()) {
        const listed = await this.#members.list(at).catch((error: unknown) => messageOf(error));
        if (typeof listed === 'string') {
          why = listed;
          continue;
        }
        const has = listed.map(({ node }) => node).join(' ');
        if (this.removed.every((node) => holds(node, listed)))
          return confirmed(`${at.name} ${does} ${names}; its members are ${has}`);
        why = `${at.name} ${not} ${names}; its members are ${has}`;
      }
      if (time.now() >= end) return indeterminate(why);
    }
  }

  /** Returns the running nodes that are not part of the change. */
  async #others(): Promise<readonly Node[]> {
    const { nodes } = this.#context;
    const running = await namesIn(nodes, 'running');
    return nodes.filter((node) => running.has(node.name) && !this.nodes.includes(node));
  }
}

const memberFor = ({ name }: Node, members: readonly ClusterMember[]): ClusterMember | undefined =>
  members.find(({ node }) => node === name);
