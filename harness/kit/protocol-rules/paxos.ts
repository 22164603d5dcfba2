import type { Disk, Host, Key, Messages } from '../kit.ts';
import type { Rules } from '../rules.ts';
import { isAfter, majorityOf } from '../versions.ts';

/** Ordered by round, then by node, so that no two proposers use the same ballot. */
type Ballot = readonly [round: number, node: string];

interface Proposal {
  readonly ballot: Ballot;
  readonly value: number;
}

/**
 * What the rules read of the messages of “Paxos Made Simple” (Lamport 2001). Each key is one instance. Yours may have more fields,
 * and there may be other messages.
 */
export type PaxosRuleMessages = {
  prepare: {
    in: { readonly key: Key; readonly ballot: Ballot };
    out: { readonly ok: boolean; readonly accepted: Proposal | null };
  };
  accept: {
    in: { readonly key: Key; readonly ballot: Ballot; readonly value: number };
    out: { readonly ok: boolean };
  };
  /** Tells the learners that a majority has accepted the value. */
  chosen: { in: { readonly key: Key; readonly value: number }; out: unknown };
};

/** The proposals of one ballot, with what the acceptors have answered. */
interface BallotState {
  readonly promises: Map<string, Proposal | null>;
  readonly accepted: Set<string>;
}

/** What an acceptor stores for each key. */
export interface PaxosAcceptor {
  readonly key: Key;
  readonly promised: Ballot;
  readonly accepted: Proposal | null;
}

export interface PaxosRuleOptions {
  /** The state of the acceptor that a node has just stored under this name, if it has. */
  readonly stored: (disk: Disk, name: string) => PaxosAcceptor | undefined;
  /**
   * The value that a proposer has to take over from these promises, if there is one. Default: that of the highest ballot
   * ({@link highestProposal}).
   */
  readonly mustPropose?: (promises: readonly (Proposal | null)[]) => number | undefined;
}

/**
 * The rules of Paxos (Lamport 2001): a proposer proposes a value that may have been chosen before, and announces one only when a
 * majority has accepted it. For {@link withRules}.
 */
export const paxosRules =
  ({ stored, mustPropose = highestProposal }: PaxosRuleOptions) =>
  ({ id, peers, disk, broken }: Host<Messages>) => {
    const majority = majorityOf(peers.length + 1);
    const ballots = new Map<string, BallotState>();
    /** The values that a majority has accepted, if the node itself has. */
    const chosen = new Set<string>();
    const onChosen = (key: Key, value: number): void => void chosen.add(`${key} ${value}`);
    const stateOf = (key: Key, ballot: Ballot): BallotState => {
      const name = `${key} ${ballot.join(' ')}`;
      const state = ballots.get(name) ?? { promises: new Map(), accepted: new Set() };
      ballots.set(name, state);
      return state;
    };
    /** The highest ballot that this node's acceptor has promised or accepted, by key. */
    const highestBallots = new Map<Key, Ballot>();
    const checkAcceptor = ({ key, promised, accepted }: PaxosAcceptor): void => {
      const before = highestBallots.get(key) ?? promised;
      // A promise keeps what was accepted before. A lower ballot than before is that of a new proposal.
      const latest = accepted && isAfter(accepted.ballot, promised) ? accepted.ballot : promised;
      if (isAfter(before, latest))
        broken(`accepted or promised ballot ${latest.join(' ')} for ${key} after ${before.join(' ')}`);
      else highestBallots.set(key, latest);
    };
    return {
      /** Call it when the value may have been chosen in another way. */
      onChosen,
      stored(name) {
        const state = stored(disk, name);
        if (state) checkAcceptor(state);
        // The node calls its own acceptor without a message.
        if (state?.promised[1] !== id || state.accepted?.ballot.join() === state.promised.join()) return;
        stateOf(state.key, state.promised).promises.set(id, state.accepted);
      },
      answers: { chosen: ({ key, value }) => onChosen(key, value) },
      asks: {
        prepare: ({ key, ballot }, to) => {
          const { promises } = stateOf(key, ballot);
          return ({ ok, accepted }) => {
            if (ok) promises.set(to, accepted);
          };
        },
        accept({ key, ballot, value }, to) {
          const { promises, accepted } = stateOf(key, ballot);
          if (promises.size < majority)
            broken(`proposed ${value} for ${key} with the promises of ${promises.size} acceptors`);
          // It may have used all promises, or the first majority. Nothing shows whether that of its own acceptor was among those.
          const others = [...promises].flatMap(([node, proposal]) => (node === id ? [] : [proposal]));
          const own = promises.has(id) ? [promises.get(id) ?? null] : [];
          const quorums = [others, [...own, ...others]]
            .filter(({ length }) => length >= majority)
            .flatMap((all) => [all, all.slice(0, majority)]);
          const values = quorums.map(mustPropose);
          const [required] = values;
          if (values.length > 0 && values.every((one) => one !== undefined && one !== value))
            broken(`proposed ${value} for ${key}, although ${required} may have been chosen`);
          return ({ ok }) => {
            if (ok && accepted.add(to).size + 1 >= majority) onChosen(key, value);
          };
        },
        chosen({ key, value }) {
          if (!chosen.has(`${key} ${value}`))
            broken(`announced ${value} for ${key}, which no majority has accepted`);
        },
      },
    } satisfies Rules<PaxosRuleMessages, Messages> & { readonly onChosen: unknown };
  };

/** The value of the highest ballot among these promises. */
export function highestProposal(promises: readonly (Proposal | null)[]): number | undefined {
  let latest: Proposal | undefined;
  for (const accepted of promises)
    if (accepted && (latest === undefined || isAfter(accepted.ballot, latest.ballot))) latest = accepted;
  return latest?.value;
}
