import type { Key } from 'labrys/kit';
import type { Decision } from '../two-phase-commit/messages.ts';
import type { AllNodes } from './all-nodes.ts';
import type { Bug } from './bugs.ts';
import type { VoteRequest } from './messages.ts';

/** The coordinator role: runs the three phases of a transaction. */
export class Coordinator {
  readonly #nodes: AllNodes;
  readonly #bug: Bug | undefined;
  readonly #running = new Set<Key>();

  constructor(nodes: AllNodes, bug: Bug | undefined) {
    this.#nodes = nodes;
    this.#bug = bug;
  }

  isRunning(id: Key): boolean {
    return this.#running.has(id);
  }

  /**
   * The coordinator does not wait for nodes that do not answer, because it considers them dead. They ask for
   * the decision when they return. This makes three-phase commit non-blocking, and incorrect if a silent node
   * is not dead.
   */
  async run(request: VoteRequest): Promise<Decision> {
    const { id } = request;
    const { vote, decideHere, precommit, decide } = this.#nodes;
    this.#running.add(id);
    const votes = await vote(request);
    const unanimous = votes.every((it) => it === 'yes');
    if (unanimous && this.#bug === 'commits-with-the-votes') await decideHere(id, 'commit');
    if (unanimous) await precommit(id);
    const decision = unanimous ? 'commit' : 'abort';
    await decide(id, decision);
    this.#running.delete(id);
    return decision;
  }
}
