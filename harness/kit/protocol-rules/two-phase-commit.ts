import type { Disk, Host, Key, Messages } from '../kit.ts';
import type { DiskProgress, Rules } from '../rules.ts';

type Decision = 'commit' | 'abort';

/**
 * The messages of two-phase commit, reduced to the fields that the rule checks need. Your messages may have more
 * fields, and your protocol may have other messages.
 */
export type TwoPhaseCommitRuleMessages = {
  /** The coordinator asks a participant for its vote. */
  vote: { in: { readonly id: Key }; out: 'yes' | 'no' };
  decide: { in: { readonly id: Key; readonly decision: Decision }; out: unknown };
  /** A participant asks another participant for the decision. */
  inquire: { in: Key; out: Decision | 'uncertain' };
};

export interface TwoPhaseCommitRuleOptions {
  /**
   * Returns the decision that the node has just stored under `name`, or undefined if `name` holds something else. The
   * coordinator stores a decision when making it, and a participant does so when it learns the outcome.
   */
  readonly stored: (
    disk: Disk,
    name: string,
  ) =>
    | { readonly id: Key; readonly decision: Decision; readonly by: 'coordinator' | 'participant' }
    | undefined;
}

/**
 * The rules of two-phase commit (Bernstein, Hadzilacos & Goodman 1987, chapter 7), for use with {@link withRules}. They
 * are checked against the messages and the disk of each node.
 */
export const twoPhaseCommitRules =
  ({ stored }: TwoPhaseCommitRuleOptions) =>
  ({ peers, disk, broken }: Host<Messages>, progress: DiskProgress) => {
    /** For each transaction, the participants that have voted yes. */
    const yesVotes = new Map<Key, Set<string>>();
    /**
     * The transactions that this node, as their coordinator, has decided to commit since it last started. Each
     * transaction is mapped to the node's count of disk writes just after it stored the decision. The decision is
     * durable once `progress.durable` reaches that count.
     */
    const commits = new Map<Key, number>();
    /** The transactions for which this node has voted yes. */
    const voted = new Set<Key>();
    /** The decisions that this node has learned from other nodes. */
    const told = new Map<Key, Decision>();

    return {
      stored(name) {
        const record = stored(disk, name);
        if (record === undefined) return;
        const { id, decision, by } = record;
        if (by === 'coordinator') {
          if (decision === 'commit') commits.set(id, progress.written);
        } else if (voted.has(id) && told.get(id) !== decision)
          broken(
            `recorded ${decision} for ${id} after its yes vote, although it had ${told.has(id) ? `been told to ${told.get(id)}` : 'not been told the decision'}`,
          );
      },
      answers: {
        vote:
          ({ id }) =>
          (answer) => {
            if (answer === 'yes') voted.add(id);
          },
        decide({ id, decision }) {
          told.set(id, decision);
        },
      },
      asks: {
        vote:
          ({ id }, to) =>
          (answer) => {
            if (answer === 'yes') yesVotes.set(id, (yesVotes.get(id) ?? new Set()).add(to));
          },
        decide({ id, decision }) {
          const recordedAt = commits.get(id);
          if (decision !== 'commit' || recordedAt === undefined) return;
          if (recordedAt > progress.durable)
            broken(`announced the commit of ${id} before its record was durable`);
          const votes = yesVotes.get(id)?.size ?? 0;
          if (votes < peers.length)
            broken(
              `committed ${id} with the yes votes of only ${votes} of ${peers.length} other participants`,
            );
        },
        inquire: (id) => (answer) => {
          if (answer !== 'uncertain') told.set(id, answer);
        },
      },
    } satisfies Rules<TwoPhaseCommitRuleMessages, Messages>;
  };
