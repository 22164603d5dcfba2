/**
 * The logic that is shared by the checkers for sequential consistency, causal consistency and the session guarantees.
 */
import { combine, type CheckContext, type Verdict } from '../checker.ts';
import { atLeast, extent, extentOfExamples } from '../extent.ts';
import type { History, Operation, UntypedOperations } from '../history.ts';
import { unlessLinearizable, type Names } from '../sources/linearizable.ts';
import { Budget, whyUnknown, withinBudget } from '../tools/budget.ts';
import { hasClock, READ, type Transactions } from '../transactions/columns.ts';
import { transactionsOf } from '../transactions/from-history.ts';
import { hasCollections, keysOfCounters } from '../transactions/supported-steps.ts';
import { NO_READS } from '../transactions/verdict.ts';
import { verdictFrom } from '../verdict-from.ts';
import { sumsWithoutInterleaving } from '../sequential/counter-interleavings.ts';
import { Counters } from './counters.ts';
import { futureReads, type WrongReads } from './future-reads.ts';
import { EFFECTS, hasDependencies, TOGETHER, WRITTEN, type SessionGuarantee } from './guarantees.ts';
import { replacedReads } from './replaced-reads.ts';
import { duplicateElements, setsAsRegisters, UNNAMED_SET } from './sets.ts';

export interface SessionModel extends Names {
  /**
   * Returns the session guarantees that the model implies. Some verdicts consist of a separate sub-verdict for each
   * guarantee, and in that case `name` identifies the sub-verdict.
   */
  readonly implies: (name: string) => readonly SessionGuarantee[];
  /** Checks registers or lists against the model, exactly as its paper defines it. */
  readonly check: (txns: Transactions) => Verdict;
  /**
   * A weaker check than `check`, which covers only the session guarantees that the model implies. It is used for set
   * elements that are both added and removed. If the model requires a total order of all operations, `check` applies to
   * those elements too, and this field is omitted.
   */
  readonly checkGuarantees?: (txns: Transactions) => Verdict;
}

/**
 * Checks registers, lists, sets or counters against a model whose definition does not involve real time. Two facts
 * about real systems are added to the definition: no read returns a value that is written only later
 * ({@link futureReads}), and a node orders its own writes to a key ({@link replacedReads}). Both are applied to all of
 * these models, so that each model still implies the weaker ones.
 */
export function checkSessionModel(
  history: History<UntypedOperations>,
  context: CheckContext,
  model: SessionModel,
): Verdict {
  if (!hasCollections(history))
    return withRealTime(history, sharedTransactionsOf(history), model, (txns) =>
      unlessLinearizable(history, txns, context, model, model.check),
    );
  const budget = new Budget(context);
  return withinBudget(
    () => checkCollections(history, model, budget),
    (reached) => verdictFrom(model.name, { reason: whyUnknown(reached) }),
  );
}

/**
 * Caches the transactions of each history, because the consistency map checks one history against several of these
 * models in a row. The reference is weak, so that a history that is kept for other purposes does not keep them alive.
 */
const TRANSACTIONS = new WeakMap<History, WeakRef<Transactions>>();
const REPLACED_READS = new WeakMap<Transactions, Partial<Record<SessionGuarantee, WrongReads>>>();

/** Like {@link transactionsOf}, but shares the result among the session models. It must not be modified. */
export function sharedTransactionsOf(history: History): Transactions {
  let txns = TRANSACTIONS.get(history)?.deref();
  if (!txns) TRANSACTIONS.set(history, new WeakRef((txns = transactionsOf(history))));
  return txns;
}

function withRealTime(
  { nodes }: History,
  txns: Transactions,
  model: SessionModel,
  check: (txns: Transactions) => Verdict,
): Verdict {
  const early = futureReads(txns);
  if (early.count > 0) return unwritten(model, early, txns.length);
  const verdict = check(txns);
  const replaced: Partial<Record<SessionGuarantee, WrongReads>> =
    REPLACED_READS.get(txns) ?? replacedReads(txns, nodes);
  REPLACED_READS.set(txns, replaced);
  return withViolations(verdict, (name) =>
    model.implies(name).flatMap((guarantee) => {
      const found = replaced[guarantee];
      return found?.count ? violation(name, [guarantee], found, readsIn(txns)) : [];
    }),
  );
}

function readsIn({ kind }: Transactions): number {
  return kind.reduce((count, each) => count + Number(each === READ), 0);
}

/** Builds the verdict for reads of values that had not been written. Such reads violate every model. */
function unwritten({ name, parts }: SessionModel, { count, examples }: WrongReads, total: number): Verdict {
  const extents = extent(count, total, 'operations', 'returned values that had not been written');
  const verdict = verdictFrom(WRITTEN, { anomalies: examples, extents });
  return parts ? combine(name, [verdict]) : { ...verdict, checker: name, disproves: [name] };
}

function violation(
  name: string,
  guarantees: readonly SessionGuarantee[],
  { count, examples }: WrongReads,
  reads: number,
): Verdict {
  const [first, ...others] = guarantees;
  const extents =
    others.length === 0
      ? extent(count, reads, 'reads', EFFECTS[first], examples[0].kind)
      : extent(count, reads, 'reads', 'missed an earlier write');
  return verdictFrom(name, {
    anomalies: examples,
    disproves: [...new Set([...(others.length === 0 ? [first] : []), name])],
    extents: atLeast(extents),
  });
}

/**
 * Merges additional violations into a verdict or, if it is a combined verdict, into each of its sub-verdicts. If a
 * verdict already reports a violation, its explanation is kept.
 */
function withViolations(verdict: Verdict, violationsOf: (name: string) => readonly Verdict[]): Verdict {
  const merge = (known: Verdict): Verdict => {
    const [found] = known.checker === WRITTEN ? [] : violationsOf(known.checker);
    if (!found) return known;
    if (known.valid !== false) return { ...found, facts: known.facts };
    const affected = ({ extents = [] }: Verdict): number => extents.at(0)?.affected ?? 0;
    return affected(found) > affected(known) ? { ...known, extents: found.extents } : known;
  };
  if (!verdict.parts) return merge(verdict);
  const parts = verdict.parts.map((part) => (part.checker === TOGETHER ? part : merge(part)));
  const isExplained = parts.some(({ checker, valid }) => valid === false && checker !== TOGETHER);
  const needed = parts.filter(({ checker }) => checker !== TOGETHER || !isExplained);
  return parts.every((part, i) => part === verdict.parts?.[i])
    ? verdict
    : { ...combine(verdict.checker, needed), facts: verdict.facts };
}

/** Checks a history of sets and counters. The sets and the counters are checked independently of each other. */
function checkCollections(history: History, model: SessionModel, budget: Budget): Verdict {
  const { check, checkGuarantees } = model;
  const all = [...history];
  const counters = keysOfCounters(history);
  const options = {
    guarantees: model.implies(model.name),
    hasTotalOrder: !checkGuarantees,
    hasClock: hasClock(history),
  };
  const ofSets = all.filter(({ key }) => !counters.has(key));
  const duplicates = duplicateElements(ofSets);
  if (duplicates.count > 0) return unwritten(model, duplicates, history.length);
  const { together, separately } = setsAsRegisters(history, ofSets, options, budget);
  const ofCounters = all.filter(({ key }) => counters.has(key));
  const verdicts = [
    ...(readsIn(together) > 0 ? [withRealTime(history, together, model, check)] : []),
    ...(checkGuarantees && readsIn(separately) > 0
      ? [withRealTime(history, separately, model, checkGuarantees)]
      : []),
    ...(counters.size > 0 ? [checkCounters(new Counters(ofCounters, options.hasClock), model, budget)] : []),
    ...(options.hasTotalOrder ? inNoOrder(ofCounters, model.name, budget) : []),
  ];
  const worst = [false, 'unknown', true].flatMap((valid) => verdicts.filter((each) => each.valid === valid));
  const verdict = withKeysOfSets(worst.at(0) ?? verdictFrom(model.name, { reason: NO_READS }), together);
  return { ...verdict, facts: { operations: history.length, sessions: new Set(history.session).size } };
}

/**
 * Each element of a set is checked as a separate register, so anomalies initially have that register as their key. This
 * function returns a copy of the verdict in which their key is the set instead.
 */
function withKeysOfSets(verdict: Verdict, txns: Transactions): Verdict {
  const anomalies = verdict.anomalies.map(({ key, ...anomaly }) => {
    const set = key === undefined ? undefined : (txns.listParts?.get(key)?.list ?? key);
    return { ...anomaly, ...(set !== undefined && set !== UNNAMED_SET && { key: set }) };
  });
  const parts = verdict.parts?.map((part) => withKeysOfSets(part, txns));
  return { ...verdict, anomalies, ...(parts && { parts }) };
}

/**
 * Reports a violation if a short search shows that no total order of the counter operations explains their results. It
 * applies only to models that require such an order.
 */
function inNoOrder(operations: readonly Operation[], name: string, budget: Budget): Verdict[] {
  const found = sumsWithoutInterleaving(operations, budget);
  if (!found) return [];
  const extents = extentOfExamples([found], operations.length, 'operations');
  return [verdictFrom(name, { anomalies: [found], extents })];
}

const NO_REVEALING_READS =
  'none of the sums that were read shows which other sessions’ additions it ' +
  'includes, so no violation could be observed; test a set instead';

function checkCounters(counters: Counters, model: SessionModel, budget: Budget): Verdict {
  const impossible = counters.impossibleReads();
  if (impossible.count > 0) return unwritten(model, impossible, counters.reads);
  const judge = (name: string): Verdict => {
    const guarantees = model.implies(name);
    // Try the guarantees one at a time first, so that the anomaly cites as few of them as possible.
    const choices = [...guarantees.map((each) => [each]), ...(guarantees.length > 1 ? [guarantees] : [])];
    const isValid = counters.violations(guarantees, budget).count === 0;
    for (const some of isValid ? [] : choices) {
      const found = counters.violations(some, budget);
      if (found.count > 0) return violation(name, some, found, counters.reads);
    }
    const isObservable =
      counters.revealing > 0 || model.implies(model.name).some((each) => !hasDependencies([each]));
    return verdictFrom(name, {
      reason: counters.reads === 0 ? NO_READS : isObservable ? undefined : NO_REVEALING_READS,
    });
  };
  if (!model.parts) return judge(model.name);
  const parts = model.parts.map(judge);
  const joint = parts.length > 1 && parts.every(({ valid }) => valid !== false) ? judge(TOGETHER) : undefined;
  return combine(model.name, joint?.valid === false ? [...parts, joint] : parts);
}
