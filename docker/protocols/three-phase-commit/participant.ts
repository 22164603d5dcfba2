import { NotApplied, type Host, type Key } from 'labrys/kit';
import type { Vote } from '../two-phase-commit/messages.ts';
import type { Bug } from './bugs.ts';
import type { CommitMessages, VoteRequest } from './messages.ts';
import type { TransactionLog, TransactionState } from './transaction-log.ts';

/**
 * A participant considers the coordinator dead if it has not learned the decision after this long. The value is longer
 * than the coordinator’s own timeouts.
 */
const COORDINATOR_TIMEOUT_MS = 1_500;
const RETRY_MS = 300;
const TERMINATE_MS = 500;

/** The functions that a participant calls on the coordinator role of its own node. */
export interface CoordinatorRole {
  /** Returns whether this node is coordinating the transaction and has not finished it yet. */
  isRunning(id: Key): boolean;
  /** Runs the termination protocol for a transaction. */
  terminate(id: Key): Promise<void>;
}

/**
 * The participant role, which votes, follows the coordinator's instructions, and starts the termination protocol if the
 * coordinator is dead.
 */
export class Participant {
  readonly #host: Host<CommitMessages>;
  readonly #log: TransactionLog;
  readonly #coordinator: CoordinatorRole;
  readonly #bug: Bug | undefined;
  /**
   * The coordinator of each undecided transaction. This is the node that asked for the vote, unless another node has
   * taken over since.
   */
  readonly #coordinators = new Map<Key, string>();
  /** The node that has last taken over each undecided transaction. */
  readonly #successors = new Map<Key, string>();
  /** The transactions for which this node has given up waiting for the coordinator's decision. */
  readonly #overdue = new Set<Key>();

  constructor(
    host: Host<CommitMessages>,
    log: TransactionLog,
    coordinator: CoordinatorRole,
    bug: Bug | undefined,
  ) {
    this.#host = host;
    this.#log = log;
    this.#coordinator = coordinator;
    this.#bug = bug;
  }

  recover(): void {
    for (const id of this.#log.recover())
      void (this.#bug === 'recovers-alone' ? this.#decideAlone(id) : this.#finish(id));
  }

  async vote(request: VoteRequest): Promise<Vote> {
    const { id } = request;
    const isNew = this.#log.state(id) === 'unknown';
    if (isNew && this.#votesNo(request)) this.#log.decide(id, 'abort');
    else if (isNew) {
      this.#log.prepare(request);
      this.#coordinators.set(id, request.coordinator);
      this.#host.clock.after(COORDINATOR_TIMEOUT_MS, () => void this.#finish(id));
    }
    await this.#host.disk.sync();
    return this.#log.state(id) === 'abort' ? 'no' : 'yes';
  }

  /**
   * Handles a preCommit, which is accepted only from the current coordinator. A late preCommit from a dead coordinator
   * is invalid once another node has taken over, because the new coordinator saw that this node was not precommitted
   * and may have aborted.
   */
  async precommit(id: Key, from: string): Promise<void> {
    const coordinator = this.#coordinators.get(id);
    if (coordinator !== undefined && coordinator !== from)
      throw new NotApplied(`${coordinator} has taken over`);
    this.#log.precommit(id);
    await this.#host.disk.sync();
  }

  async decide({ id, decision }: CommitMessages['decide']['in']): Promise<void> {
    this.#log.decide(id, decision);
    this.#coordinators.delete(id);
    this.#successors.delete(id);
    await this.#host.disk.sync();
    this.#host.decided(`the outcome of ${id}`, this.#log.state(id));
  }

  async state({ id, takesOver }: CommitMessages['state']['in'], from: string): Promise<TransactionState> {
    // Nodes take over in name order, so a request from an earlier node was sent before that node died.
    if (takesOver && this.#coordinators.has(id) && from >= (this.#successors.get(id) ?? from)) {
      this.#coordinators.set(id, from);
      this.#successors.set(id, from);
    }
    return this.#reportState(id);
  }

  /**
   * Returns the state of a transaction. If this node has not voted yet, it aborts first, so that it cannot vote yes
   * later.
   */
  async #reportState(id: Key): Promise<TransactionState> {
    if (this.#log.state(id) === 'unknown') this.#log.decide(id, 'abort');
    // The state may change during the sync, and would then not be durable.
    const state = this.#log.transactionState(id);
    await this.#host.disk.sync();
    return state;
  }

  async terminate(id: Key): Promise<CommitMessages['terminate']['out']> {
    const { state, recovering } = await this.#reportState(id);
    if (state === 'commit' || state === 'abort') return state;
    if (this.#coordinator.isRunning(id)) return 'taken';
    if (recovering) return 'recovering';
    // Take over as coordinator only if this node's own wait for the decision has timed out. The request alone does not
    // prove that the coordinator is dead, because a restarted node sends it immediately.
    if (this.#overdue.has(id)) void this.#coordinator.terminate(id);
    return 'taken';
  }

  /**
   * Keeps asking the coordinator to finish a transaction until the transaction is decided. If the coordinator is dead,
   * this node tries the nodes in name order, and asks the first live node that has not been down.
   */
  async #finish(id: Key): Promise<void> {
    const { clock, peers, id: self } = this.#host;
    const coordinator = this.#coordinators.get(id);
    if (this.#log.decision(id) === undefined) this.#overdue.add(id);
    for (; this.#log.decision(id) === undefined; await clock.sleep(RETRY_MS)) {
      if (this.#bug === 'timeouts-alone') return this.#decideAlone(id);
      for (const node of [
        ...(coordinator === undefined ? [] : [coordinator]),
        ...[self, ...peers].toSorted(),
      ]) {
        if (node === self) {
          if (!this.#coordinator.isRunning(id)) await this.#coordinator.terminate(id);
          break;
        }
        const reply = await this.#host.call(node, 'terminate', id, TERMINATE_MS).catch(() => 'dead' as const);
        if (reply === 'commit' || reply === 'abort') await this.decide({ id, decision: reply });
        if (reply !== 'dead' && reply !== 'recovering') break;
      }
    }
  }

  /**
   * Decides a transaction based only on this node's state. A correct participant never does this, so only seeded bugs
   * call this method.
   */
  #decideAlone(id: Key): Promise<void> {
    return this.decide({ id, decision: this.#log.state(id) === 'precommitted' ? 'commit' : 'abort' });
  }

  #votesNo({ no }: VoteRequest): boolean {
    const nodes = [this.#host.id, ...this.#host.peers].toSorted();
    return no !== null && nodes[(no - 1) % nodes.length] === this.#host.id;
  }
}
