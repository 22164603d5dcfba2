import {
  combine,
  type Anomaly,
  type Checker,
  type Verdict,
  type History,
  type Key,
  type Operations,
} from 'knossos-js';
import { defineChecker, extentsByKind, forms, passive, withPossibleStates } from 'knossos-js/authoring';
import { agreement, effects, stability, termination, validity } from './rules.ts';
import { decisionFrom } from './decision.ts';
import { inDoubtPeriods, type InDoubtPeriod } from './in-doubt.ts';
import { transactionRecords, type TransactionRecord } from './transaction-records.ts';
import { DEFAULT_WITHIN_MS, type SettlingOptions } from '../settling.ts';
import { verdictOn } from '../verdict-on.ts';

const RULES: readonly (readonly [
  promise: string,
  rule: (transaction: TransactionRecord, withinMs: number) => Anomaly | undefined,
])[] = [
  ['agreement (AC1)', agreement],
  ['stability (AC2)', stability],
  ['validity (AC3)', validity],
  ['all or nothing', effects],
  ['termination (AC5)', termination],
];

const STATE = forms.exactly('unknown', 'prepared', 'commit', 'abort');
const REPORT = {
  output: forms.anyOf(forms.tupleOf({ state: STATE, value: forms.orNone(forms.NUMBER) }), STATE),
};

/**
 * Returns a checker for atomic commitment, as defined by Bernstein, Hadzilacos and Goodman (1987, chapter 7). It
 * examines only the results that clients received.
 *
 * Each key identifies a transaction. `transact [value, no]` requests the transaction, after which either every node
 * stores `value` or none does. The node with the number `no` votes no, where nodes are counted in the order of their
 * names and the numbers wrap around. If `no` is null, all nodes vote yes.
 *
 * `outcome` queries one node and returns `[state, value]`. The state is `unknown`, `prepared` (the node voted yes and
 * is waiting), `commit` or `abort`. `settled` is the same query, but it is sent after all faults are healed, and is
 * repeated until the state is final.
 *
 * ```
 *   AC1  all decisions are the same            n1 reports commit, n2 reports abort
 *   AC2  decisions are final                   n1 reports commit, and later abort
 *   AC3  a commit needs every vote             n2 votes no, and n1 reports commit
 *        all or nothing                        n1 reports commit without the value, or abort with it
 *   AC4  without failures, all yes is commit   after healing, at least one such transaction commits
 *   AC5  every node decides eventually         ten seconds after healing, n3 is still prepared
 * ```
 *
 * The check makes one pass, and its time and memory are linear in the length of the history. AC4 applies to executions
 * without failures, but a history can never prove that there were none. The verdict is therefore `unknown`, rather than
 * a violation, if every transaction aborted even after healing and with all nodes voting yes.
 */
export function atomicCommit<Ops extends Operations = Operations>({
  withinMs = DEFAULT_WITHIN_MS,
}: SettlingOptions = {}): Checker<Ops> {
  return defineChecker({
    name: 'atomic commitment',
    id: 'atomic-commit',
    operations: { transact: { output: forms.exactly('commit', 'abort') }, outcome: REPORT, settled: REPORT },
    excusable: 'same key',
    bytesPerOperation: 250,
    isSafety: true,
    // The time limit begins when the faults are healed.
    check: (history, { healedAt }) => check(history, healedAt === Infinity ? Infinity : withinMs),
  });
}

function check(history: History, withinMs: number): Verdict {
  const found = RULES.map((): Anomaly[] => []);
  const tally = new Tally();
  /** The transactions that can only abort, either because a node votes no or because no request took effect. */
  const doomed = new Set<Key | undefined>();

  for (const transaction of transactionRecords(history)) {
    for (const [i, [, rule]] of RULES.entries()) {
      const anomaly = rule(transaction, withinMs);
      if (anomaly) found[i]?.push(anomaly);
    }
    tally.add(transaction);
    if (transaction.noVoter !== null || transaction.requestId < 0) doomed.add(transaction.key);
  }
  const withStates = (example: Anomaly): Anomaly =>
    withPossibleStates(example, history, decisionFrom(doomed.has(example.key) ? 'abort' : 'undecided'));
  const parts = RULES.map(([promise], i) => ({
    ...verdictOn(
      promise,
      found[i],
      extentsByKind(found[i], tally.transactions, 'transactions', EFFECTS),
      withStates,
    ),
    ...(found[i].length > 0 && { disproves: ['atomic commitment'] }),
  }));
  return {
    ...combine('atomic commitment', [...parts, ...progress(tally)]),
    facts: tally.facts,
  };
}

/**
 * Maps each kind of anomaly to a phrase for the verdict's message. The phrase says what happened to the affected
 * transactions.
 */
const EFFECTS = {
  'split decision': passive('committed on one node and aborted on another'),
  'reversed decision': passive('decided, and later decided differently'),
  'lost effect': passive('committed, but lost their data'),
  'wrong effect': passive('committed with data that differed from the request'),
  'effect of an aborted transaction': passive('aborted, but changed data'),
  'commit against a no vote': passive('committed although a node voted no'),
  'commit of a failed request': passive('committed after their request had failed'),
  'decision without a request': 'had never been requested',
  'in doubt after healing': passive('still undecided long after all faults had ended'),
};

/**
 * Checks progress (rule AC4): once all faults are healed, some transaction must commit. Returns no verdict if no
 * transaction was requested after that point.
 */
function progress({ afterHealing, committedAfterHealing }: Tally): Verdict[] {
  if (afterHealing === 0) return [];
  return [
    {
      checker: 'progress (AC4)',
      valid: committedAfterHealing > 0 || 'unknown',
      ...(committedAfterHealing === 0 && {
        ...(afterHealing > 0 && { isSuspicious: true }),
        reason:
          `after all faults were healed, 0 of ${afterHealing} transactions with ` +
          'only yes votes were committed; allow more time after healing',
      }),
      anomalies: [],
      facts: { asked: afterHealing, committed: committedAfterHealing },
    },
  ];
}

/** Collects statistics about all transactions. */
class Tally {
  transactions = 0;
  afterHealing = 0;
  committedAfterHealing = 0;
  #committed = 0;
  #aborted = 0;
  #abortedWithoutNoVote = 0;
  readonly #inDoubt: InDoubtPeriod[] = [];

  add(transaction: TransactionRecord): void {
    const { noVoter, afterHealing, clientReport, decisions } = transaction;
    this.transactions++;
    if (afterHealing && noVoter === null) {
      this.afterHealing++;
      if (clientReport?.state === 'commit') this.committedAfterHealing++;
    }
    if (decisions.some(({ state }) => state === 'commit')) this.#committed++;
    if (decisions.some(({ state }) => state === 'abort')) {
      this.#aborted++;
      if (noVoter === null) this.#abortedWithoutNoVote++;
    }
    this.#inDoubt.push(...inDoubtPeriods(transaction));
  }

  get facts(): Record<string, number> {
    const longest = (matches: (period: InDoubtPeriod) => boolean): number =>
      Math.round(
        this.#inDoubt.reduce(
          (longestMs, period) => (matches(period) ? Math.max(longestMs, period.ms) : longestMs),
          0,
        ),
      );
    return {
      transactions: this.transactions,
      committed: this.#committed,
      aborted: this.#aborted,
      'aborted without a no vote': this.#abortedWithoutNoVote,
      'in doubt': this.#inDoubt.length,
      'in doubt, longest ms': longest(() => true),
      'in doubt, longest ms, until a commit': longest(({ decision }) => decision === 'commit'),
      'in doubt, longest ms, until an abort': longest(({ decision }) => decision === 'abort'),
      'in doubt, longest ms, while another node knew': longest(({ unknownElsewhere }) => !unknownElsewhere),
    };
  }
}
