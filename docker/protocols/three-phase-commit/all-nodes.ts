import type { Host, Key } from 'labrys/kit';
import type { Decision, Vote } from '../two-phase-commit/messages.ts';
import type { CommitMessages, VoteRequest } from './messages.ts';
import type { TransactionState } from './transaction-log.ts';

/** A node that does not answer within this time counts as dead. */
const CALL_MS = 500;

/** Calls all nodes at once, including this one, and does not wait for dead nodes. */
export interface AllNodes {
  /** A dead node counts as a no. */
  vote(request: VoteRequest): Promise<readonly Vote[]>;
  precommit(id: Key): Promise<void>;
  decide(id: Key, decision: Decision): Promise<void>;
  /** Record the decision at this node only. */
  decideHere(id: Key, decision: Decision): Promise<void>;
  /**
   * The states at all nodes that answered, and whether all did. With `takesOver`, they accept preCommits only
   * from this node afterwards.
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

/** `own` are the methods of this node. */
export function allNodes(host: Host<CommitMessages>, own: Methods): AllNodes {
  const callAll = <N extends keyof CommitMessages>(name: N, body: CommitMessages[N]['in']) =>
    Promise.allSettled([
      own[name](body, host.id),
      ...host.peers.map((peer) => host.call(peer, name, body, CALL_MS)),
    ]);
  return {
    vote: async (request) =>
      (await callAll('vote', request)).map((reply) => (reply.status === 'fulfilled' ? reply.value : 'no')),
    precommit: async (id) => void (await callAll('precommit', id)),
    decide: async (id, decision) => void (await callAll('decide', { id, decision })),
    decideHere: (id, decision) => own.decide({ id, decision }, host.id),
    states: async (id, takesOver) => {
      const replies = await callAll('state', { id, takesOver });
      const states = replies.flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []));
      return { states, complete: states.length === replies.length };
    },
  };
}
