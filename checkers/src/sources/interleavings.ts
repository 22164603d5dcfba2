import type { CheckContext, Verdict } from '../checker.ts';
import { extentOfExamples } from '../extent.ts';
import { searchFrontiers, withoutInterleaving } from '../sequential/frontiers.ts';
import { Budget } from '../tools/budget.ts';
import { keyName } from '../transactions/anomaly-phrases.ts';
import type { Transactions } from '../transactions/columns.ts';
import { asRegisters, listsAsValues } from '../transactions/registers/initial-writes.ts';
import { selectTransactions } from '../transactions/select.ts';
import { hasLists } from '../transactions/verdict.ts';
import { verdictFrom } from '../verdict-from.ts';
import { hasFewValues, implied, type Names } from './linearizable.ts';
import { phrase, explained } from '../phrase.ts';

interface Model extends Names {
  /** Whether the model requires all sessions to agree on the order of writes. */
  readonly isConvergent?: boolean;
}

/** Histories with more operations than this have too many interleavings to search. */
const MAX_OPERATIONS = 2000;
/**
 * The time allowed for a first attempt to find out which write each read saw, in ms. That search is tried before the
 * search for an interleaving, because it gives better explanations. The same limit applies to minimizing a violation.
 */
const QUICK_MS = 2000;

/**
 * Runs `search`, but gives {@link byInterleavings} a quarter of the time if `search` does not finish quickly. When a
 * history has few distinct values, finding out which write each read saw is exponential in the number of reads, whereas
 * searching for an interleaving is exponential only in the number of sessions.
 */
export function withInterleavings(
  txns: Transactions,
  context: CheckContext,
  model: Model,
  search: (limits: CheckContext) => Verdict,
): Verdict {
  if (txns.length > MAX_OPERATIONS || hasLists(listsAsValues(txns)) || !hasFewValues(txns))
    return search(context);
  const limits = quarterOf(context, QUICK_MS);
  const quick = search(limits);
  if (quick.valid !== 'unknown' || context.now() <= limits.deadline) return quick;
  return byInterleavings(txns, quarterOf(context), model) ?? search(context);
}

/**
 * Tries to decide a session model, such as causal consistency, by searching for a legal interleaving of the sessions.
 * If all sessions have one, the history is sequentially consistent, which implies every such model.
 *
 * The search can also prove a violation if the model requires sessions to agree on the order of writes, and every
 * transaction is a single read or write. In that case, the operations on each register must have a legal interleaving.
 */
export function byInterleavings(
  txns: Transactions,
  context: CheckContext,
  model: Model,
): Verdict | undefined {
  const searchOf = (part: Transactions): ReturnType<typeof searchFrontiers> =>
    searchFrontiers(asRegisters(part), new Budget(context));
  const isSingle = txns.start.every((m, t) => t === 0 || m - txns.start[t - 1] <= 1);
  const singles = [...txns.outcome.keys()].filter((t) => isSingle && txns.start[t] < txns.start[t + 1]);
  for (const [k, rows] of model.isConvergent ? Map.groupBy(singles, (t) => txns.key[txns.start[t]]) : []) {
    const register = selectTransactions(txns, Int32Array.from(rows)).transactions;
    if (searchOf(register) !== false) continue;
    const members = withoutInterleaving(register, quarterOf(context, QUICK_MS));
    const anomalies = [
      {
        kind: 'conflicting orders',
        key: txns.keys[k],
        operations: members.map((t) => register.operation[t]),
        ...explained(
          phrase`No single order of the writes to ${keyName(txns, k)} explains these reads, no matter which write each read saw. Causal consistency requires all sessions to see the writes to a key in the same order, and that order must preserve the order within each session.`,
        ),
      },
    ];
    const extents = extentOfExamples(anomalies, txns.length, 'operations');
    return verdictFrom(model.name, { anomalies, extents, facts: { operations: txns.length } });
  }
  return searchOf(txns) ? implied(model, txns, 'it is sequentially consistent') : undefined;
}

function quarterOf(context: CheckContext, mostMs = Infinity): CheckContext {
  const now = context.now();
  return { ...context, deadline: now + Math.min(mostMs, (context.deadline - now) / 4) };
}
