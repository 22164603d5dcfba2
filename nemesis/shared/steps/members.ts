import type { Members } from '../../../harness/fault.ts';
import type { Node } from '../../../harness/runtime.ts';
import type { MemberRole } from '../../../harness/system.ts';
import { messageOf } from '../evidence.ts';
import { ScenarioAborted } from '../scenario-cluster.ts';
import { markAffected, type ScenarioState } from './state.ts';

/**
 * Tracks the nodes whose removal a scenario has requested. Removals are not undone through the {@link UndoStack} like
 * other effects, because the nodes can rejoin only after the cluster has been healed.
 */
export class RemovedMembers {
  readonly #state: ScenarioState;
  /** For each node, a promise that resolves when all requests concerning that node have finished. */
  readonly #requests = new Map<Node, Promise<unknown>>();
  /**
   * The real nodes that have begun to rejoin and are not voters yet. Once such a node is about to lose its data, an
   * operator would not send clients to it, and its entry is the function that gives it its clients back.
   */
  readonly #rejoining = new Map<Node, (() => void) | undefined>();

  constructor(state: ScenarioState) {
    this.#state = state;
  }

  /** Implements {@link ScenarioCluster.removeMember}. */
  remove(node: Node, at: Node): Promise<boolean> {
    if (this.#rejoining.has(node)) return Promise.resolve(false);
    const asked = this.#members()
      .remove(node, at)
      .then(
        () => true,
        () => false,
      );
    this.#requests.set(
      node,
      Promise.all([this.#requests.get(node), asked]).then(() => {}),
    );
    markAffected(this.#state, [node]);
    const { context } = this.#state;
    // On real nodes, the driver records each change that has really happened.
    const step = context.scenario.realNodes ? {} : { actsAs: 'membership' };
    context.note(`ask ${at.name} to remove ${node.name}`, [at.name, node.name], step);
    return asked;
  }

  /** Implements {@link ScenarioCluster.isRemoved}. */
  async isRemoved(node: Node, at: Node): Promise<boolean> {
    const listed = await this.#members()
      .list(at)
      .catch(() => []);
    const names = listed.map((member) => member.node);
    if (!names.includes(at.name) || names.includes(node.name)) return false;
    this.#state.observations.saw(`${node.name} removed`);
    return true;
  }

  /** Implements {@link ScenarioCluster.returnMember}. */
  return(node: Node, as: MemberRole, onAccepted?: () => void): Promise<boolean> {
    const members = this.#members();
    const rejoining = this.#state.context.scenario.realNodes
      ? this.#rejoinReal(node, members.learners ? as : 'voter', onAccepted)
      : this.#rejoin(members, node, as, onAccepted);
    const joined = rejoining.then(
      () => true,
      () => false,
    );
    this.#requests.set(node, joined);
    return joined;
  }

  /**
   * Makes all removed nodes rejoin as voters. Returns an error message for each node that failed, and retries those
   * nodes on the next call.
   */
  async returnAll(): Promise<readonly string[]> {
    const { note, scenario } = this.#state.context;
    const failures: string[] = [];
    // A system may refuse to add a node while another one is still joining.
    if (scenario.realNodes) await Promise.all(this.#requests.values());
    for (const [node, requests] of this.#requests) {
      try {
        await requests;
        await (scenario.realNodes
          ? this.#rejoinReal(node, 'voter')
          : this.#members().join(node, 'voter', note));
        this.#requests.delete(node);
      } catch (error) {
        failures.push(messageOf(error));
      }
    }
    return failures;
  }

  async #rejoinReal(node: Node, as: MemberRole, onAccepted?: () => void): Promise<void> {
    const { clients, note } = this.#state.context;
    await this.#requests.get(node);
    // Some systems, such as etcd, refuse a second learner, and the request would be retried for a minute.
    if (as === 'learner' && this.#rejoining.keys().some((other) => other !== node))
      throw new Error('another node is still joining');
    if (!this.#rejoining.has(node)) this.#rejoining.set(node, undefined);
    // If the removal was refused, the node is still a voter, and the check of progress needs its clients.
    const onStep: typeof note = (what, nodes, step) => {
      if (step?.replacesMember && !this.#rejoining.get(node))
        this.#rejoining.set(node, clients.redirect([node]));
      note(what, nodes, step);
    };
    await this.#members().join(node, as, onStep, undefined, onAccepted);
    if (as === 'learner') return;
    this.#rejoining.get(node)?.();
    this.#rejoining.delete(node);
  }

  async #rejoin(members: Members, node: Node, as: MemberRole, onAccepted?: () => void): Promise<void> {
    const { nodes, note } = this.#state.context;
    await this.#requests.get(node);
    const others = nodes.filter((other) => other !== node);
    const [at, listed] = await Promise.any(
      others.map(async (one) => [one, await members.list(one)] as const),
    );
    // Do not make a node rejoin as a learner if it is still a member. Rejoining would kill it, and the other nodes
    // depend on it, because it is a voter or may become one at any moment.
    if (as === 'learner' && listed.some((member) => member.node === node.name)) return;
    await members.join(node, members.learners ? as : 'voter', note, at, onAccepted);
  }

  #members(): Members {
    const { members } = this.#state.context.features;
    if (members === undefined) throw new ScenarioAborted('this system does not support membership changes');
    return members;
  }
}
