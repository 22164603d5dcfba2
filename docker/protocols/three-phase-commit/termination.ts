import type { Key } from 'labrys/kit';
import type { Decision } from '../two-phase-commit/messages.ts';
import type { AllNodes } from './all-nodes.ts';
import type { Bug } from './bugs.ts';
import type { TransactionLog, TransactionState } from './transaction-log.ts';

/**
 * Implements the termination protocol (Skeen 1981; Bernstein, Hadzilacos & Goodman 1987, chapter 7). When the
 * coordinator is down, another node takes over the transaction, collects the states of all live nodes, and decides as
 * follows:
 *
 * ```
 *   a node has decided           same decision
 *   no node is precommitted      abort: no node can have committed
 *   a node is precommitted       commit, after a preCommit to the others: all nodes have voted yes
 * ```
 */
export class Termination {
  readonly #log: TransactionLog;
  readonly #nodes: AllNodes;
  readonly #bug: Bug | undefined;
  readonly #running = new Set<Key>();

  constructor(log: TransactionLog, nodes: AllNodes, bug: Bug | undefined) {
    this.#log = log;
    this.#nodes = nodes;
    this.#bug = bug;
  }

  /**
   * Makes one attempt to terminate a transaction. Resolves when the attempt is over, whether or not it reached a
   * decision.
   */
  async run(id: Key): Promise<void> {
    if (this.#running.has(id)) return;
    this.#running.add(id);
    const decision = await this.#decide(id);
    if (decision !== undefined) await this.#nodes.decide(id, decision);
    this.#running.delete(id);
  }

  async #decide(id: Key): Promise<Decision | undefined> {
    if (this.#bug === 'own-state-decides') return this.#log.state(id) === 'precommitted' ? 'commit' : 'abort';
    const { states, complete } = await this.#nodes.states(id, !this.#log.transactionState(id).recovering);
    // This node may have learned the decision while it waited, in which case the states are out of date.
    const decided = [this.#log.transactionState(id), ...states].find(
      ({ state }) => state === 'commit' || state === 'abort',
    );
    if (decided) return decided.state as Decision;
    const relevant = this.#relevantStates(id, states, complete);
    if (relevant.length === 0) return undefined;
    if (!relevant.some(({ state }) => state === 'precommitted')) return 'abort';
    await this.#nodes.precommit(id);
    return 'commit';
  }

  /**
   * Returns the participants' states that the decision is based on. A node that has been down since it voted is
   * ignored, because the others may have decided without it. If every node has been down, the method waits for all
   * nodes to respond and then uses all of their states.
   */
  #relevantStates(
    id: Key,
    states: readonly TransactionState[],
    complete: boolean,
  ): readonly TransactionState[] {
    const operational = states.filter(({ recovering }) => !recovering);
    if (operational.length === 0) return complete ? states : [];
    return this.#log.transactionState(id).recovering ? [] : operational;
  }
}
