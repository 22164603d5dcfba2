import type { History } from 'knossos-js';
import type { Random } from '../harness/random.ts';
import type { Invocation, Workload } from '../harness/workload.ts';
import { numberFrom, wholeNumber } from './shared/options.ts';
import { consensus } from './rules/consensus.ts';

/** Each key is one instance, with a single final decision. */
export type ConsensusOps = {
  /** Returns the decided value: this proposal or another one. */
  propose: { in: number; out: number };
  /** Returns the decision that the node has learned, or null. `--with learned=0` excludes it. */
  learned: { in: void; out: number | null };
};

export interface ConsensusOptions {
  /** Average number of proposals per instance. More proposals cause more duelling proposers. */
  readonly proposals: number;
  /** Number of instances that receive proposals at the same time. */
  readonly open: number;
  /** The share of operations that query the learned decision. */
  readonly learned: number;
}

/** The share of operations on any earlier instance, to check that old decisions are not forgotten. */
const REVISIT_SHARE = 1 / 6;
/**
 * The share of operations on an instance that stays in use while this many others follow, for several seconds.
 * A node that was restarted in the meantime takes part in it again, and may have forgotten what it promised.
 */
const LONG_SHARE = 1 / 6;
const LONG_INSTANCES = 80;
/** Number of proposals in the final phase, and the step between their instances. */
const FINAL_PROPOSALS = 300;
const STRIDE = 5;

const workload: Workload<ConsensusOps, ConsensusOptions> = {
  name: 'consensus',
  about: 'sends several proposals per instance; all nodes must learn the same value, one of the proposals',
  defaults: { proposals: 6, open: 2, learned: 0.5 },
  variations: { proposals: [2, 6, 30], open: [1, 2, 8] },
  reads: ['learned'],
  allowedValues: {
    proposals: wholeNumber(),
    open: wholeNumber(),
    learned: numberFrom({ below: 1 }),
  },
  main: propose,
  final: () => finalProposals(),
  checkers: () => [consensus()],
  sometimes: ({ proposals, learned }, { clients }) => ({
    ...(proposals > 1 && clients > 1 && { 'another process’s proposal was decided': otherProposalDecided }),
    ...(learned > 0 && { 'a node had learned a decision': decisionLearned }),
  }),
};

export default workload;

function* propose(
  { proposals, open, learned }: ConsensusOptions,
  random: Random,
): Iterable<Invocation<ConsensusOps>> {
  for (let value = 1; ;) {
    const latest = Math.floor(value / proposals);
    const isProposal = random.fraction() >= learned;
    // Queries go further back than proposals, to instances that are decided by now.
    const age = random.below(isProposal ? open : 3 * open);
    const choice = random.fraction();
    const number =
      choice < REVISIT_SHARE
        ? random.below(latest + 1)
        : choice < REVISIT_SHARE + LONG_SHARE
          ? latest - (latest % LONG_INSTANCES)
          : Math.max(0, latest - age);
    if (isProposal) yield { f: 'propose', key: `x${number}`, value: value++ };
    else yield { f: 'learned', key: `x${number}` };
  }
}

/**
 * Proposes negative values, which are new. The number of instances is not known, but they are numbered from
 * 0.
 */
function* finalProposals(): Iterable<Invocation<ConsensusOps>> {
  for (let i = 0; i < FINAL_PROPOSALS; i++) {
    const key = `x${i * STRIDE}`;
    yield { f: 'propose', key, value: -1 - i };
    for (let node = 0; node < 3; node++) yield { f: 'learned', key };
  }
}

function otherProposalDecided(history: History<ConsensusOps>): boolean {
  for (const operation of history)
    if (operation.f === 'propose' && operation.outcome === 'ok' && operation.output !== operation.input)
      return true;
  return false;
}

function decisionLearned(history: History<ConsensusOps>): boolean {
  for (const { f, outcome, output } of history)
    if (f === 'learned' && outcome === 'ok' && output !== null) return true;
  return false;
}
