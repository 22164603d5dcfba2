import type { Members } from '../../fault.ts';
import type { Node } from '../../runtime.ts';

/** Tracks which nodes are known to vote, because only a majority of those can be required to make progress. */
export class Voters {
  /** The names of the voters. They are unknown from a request to change the members until {@link confirm} succeeds. */
  names: readonly string[] | undefined;
  /** The interface through which faults must change the members. */
  readonly members: Members | undefined;
  #requests = 0;

  constructor(nodes: readonly Node[], members: Members | undefined) {
    this.names = nodes.map(({ name }) => name);
    this.members = members && {
      ...members,
      remove: (...given) => this.#track(members.remove(...given)),
      join: (...given) => this.#track(members.join(...given)),
    };
  }

  get isChanging(): boolean {
    return this.#requests > 0;
  }

  /**
   * Asks the nodes for the members, and accepts a list if every voter in it returns the same one. Call this only after a
   * healthy cluster has acknowledged a new write, which settles any change whose outcome was unknown.
   */
  async confirm(nodes: readonly Node[]): Promise<void> {
    const lists = new Map<string, readonly string[]>();
    const ask = async (node: Node): Promise<void> => {
      const listed = (await this.members?.list(node)) ?? [];
      // A learner may be promoted at any moment.
      if (listed.every(({ role }) => role === 'voter'))
        lists.set(node.name, listed.map((one) => one.node).toSorted());
    };
    await Promise.allSettled(nodes.map(ask));
    if (this.isChanging) return;
    this.names = [...lists.values()].find(
      (list) => list.length > 0 && list.every((voter) => lists.get(voter)?.join() === list.join()),
    );
  }

  #track(request: Promise<void>): Promise<void> {
    this.names = undefined;
    this.#requests++;
    return request.finally(() => this.#requests--);
  }
}
