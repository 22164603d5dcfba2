import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';

/**
 * Provides the node objects that clients see. Each client is assigned to one node, and this class records when the
 * client first uses another node, for example to follow a redirect. From then on, the client's results say nothing
 * about its assigned node.
 */
export class ClientNodes {
  /**
   * Maps each node to the time, in nanoseconds, at which one of its clients first used a different node. A node has no
   * entry until that happens.
   */
  readonly usedOthersSince: Record<string, number> = {};
  readonly #nodes: readonly Node[];
  readonly #time: Time;
  readonly #seenFrom = new Map<Node, readonly Node[]>();

  constructor(nodes: readonly Node[], time: Time) {
    this.#nodes = nodes;
    this.#time = time;
  }

  /** Returns all nodes, as seen by a client that is assigned to the node `own`. */
  seenFrom(own: Node): readonly Node[] {
    const known = this.#seenFrom.get(own);
    if (known !== undefined) return known;
    const seen = this.#nodes.map((node) => (node === own ? node : this.#observed(node, own.name)));
    this.#seenFrom.set(own, seen);
    return seen;
  }

  /**
   * Wraps a node in a proxy that records when a client uses it. Reading any property except `name` counts as a use,
   * because the other properties are useful only for connecting to the node.
   */
  #observed(node: Node, from: string): Node {
    return new Proxy(node, {
      get: (target, property) => {
        if (property !== 'name') this.usedOthersSince[from] ??= this.#time.now();
        const value: unknown = Reflect.get(target, property, target);
        return typeof value === 'function' && !Object.hasOwn(target, property) ? value.bind(target) : value;
      },
    });
  }
}
