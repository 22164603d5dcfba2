import type { Host, Key } from 'labrys/kit';
import type { Decision, Vote } from '../two-phase-commit/messages.ts';
import type { CommitMessages, VoteRequest } from './messages.ts';
import type { TransactionState } from './transaction-log.ts';

/** A node that does not respond within this time is considered dead. */
const CALL_MS = 500;

/** Calls all nodes, including this one, and does not wait for dead nodes. */
export interface AllNodes {
  /** Collects the votes of all nodes. A dead node counts as voting no. */
  vote(request: VoteRequest): Promise<readonly Vote[]>;
  precommit(id: Key): Promise<void>;
  decide(id: Key, decision: Decision): Promise<void>;
  /** Records the decision on this node only. */
  decideHere(id: Key, decision: Decision): Promise<void>;
  /**
   * Asks all nodes for the transaction's state. Returns the states that were received, and whether every node
   * responded. If `takesOver` is set, the nodes that respond treat this node as the new coordinator, and accept
   * preCommit messages only from it.
   */
  states(
    id: Key,
    takesOver: boolean,
  ): Promise<{ readonly states: readonly TransactionState[]; readonly complete: boolean }>;
}

type Methods = {
  readonly [N in keyof CommitMessages]: (
    body: CommitMessages[N]['in'],
    from: string,
  ) => Promise<CommitMessages[N]['out']>;
};

/** Creates an {@link AllNodes}. `own` provides this node's own message handlers, which are called directly. */
export function allNodes(host: Host<CommitMessages>, own: Methods): AllNodes {
  const callAll = <N extends keyof CommitMessages>(name: N, body: CommitMessages[N]['in']) =>
    Promise.allSettled([
      own[name](body, host.id),
      ...host.peers.map((peer) => host.call(peer, name, body, CALL_MS)),
    ]);
  /**
   * Makes a change durable on this node before it tells the others. A message can outlive its sender, and nodes that
   * have all been down could otherwise reach different decisions, depending on when it arrives.
   */
  const tellAll = async <N extends 'precommit' | 'decide'>(name: N, body: CommitMessages[N]['in']) => {
    await Promise.allSettled([own[name](body, host.id)]);
    await Promise.allSettled(host.peers.map((peer) => host.call(peer, name, body, CALL_MS)));
  };
  return {
    vote: async (request) =>
      (await callAll('vote', request)).map((reply) => (reply.status === 'fulfilled' ? reply.value : 'no')),
    precommit: (id) => tellAll('precommit', id),
    decide: (id, decision) => tellAll('decide', { id, decision }),
    decideHere: (id, decision) => own.decide({ id, decision }, host.id),
    states: async (id, takesOver) => {
      const replies = await callAll('state', { id, takesOver });
      const states = replies.flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []));
      return { states, complete: states.length === replies.length };
    },
  };
}
