import { asRegisters } from '../transactions/registers/initial-writes.ts';
import type { Anomaly, CheckContext, Checker, Verdict } from '../checker.ts';
import { extentsOfSessions } from '../sessions/sessions.ts';
import type { Transactions } from '../transactions/columns.ts';
import { SESSION_GUARANTEES } from '../sessions/guarantees.ts';
import { checkSessionModel } from '../sessions/session-model.ts';
import { checkListAppend } from '../transactions/lists/list-append.ts';
import { checkRwRegister } from '../transactions/registers/rw-register.ts';
import { hasLists } from '../transactions/verdict.ts';
import { defineChecker } from '../define-checker.ts';
import { verdictFrom } from '../verdict-from.ts';
import { count } from '../phrases.ts';
import { Budget, whyUnknown } from '../tools/budget.ts';
import { describeAll } from '../transactions/anomaly-phrases.ts';
import { extentOfExamples } from '../extent.ts';
import { mayHaveOpenReads } from '../sources/judge-sources.ts';
import { bySources } from './by-sources.ts';
import { greedyOrder } from './greedy-order.ts';
import { searchFrontiers, withoutInterleaving } from './frontiers.ts';
import { OF_SESSIONS } from '../transactions/supported-steps.ts';
import { phrase, explained, withMentions } from '../phrase.ts';

/**
 * Checks reads, writes and compare-and-sets on registers for sequential consistency (Lamport, 1979). Some order of all
 * operations must respect the order of each process and explain every read. Unlike linearizability, this ignores real
 * time. It is also not a local property, so all keys must be checked together.
 *
 * {@link greedyOrder} is tried first, and proves most histories whose only flaw is stale reads. In general,
 * sequential consistency is equivalent to strong session serializability of single-step transactions, which
 * {@link checkRwRegister} decides by finding an order or a counterexample. Histories with deletes, repeated values or
 * rejected compare-and-sets are handled by {@link bySources}. If these give up, {@link searchFrontiers} takes over. The
 * problem is NP-complete.
 */
export function sequential(): Checker {
  return defineChecker({
    name: 'sequential',
    needsCoordination: true,
    ...OF_SESSIONS,
    hasInitialValue: true,
    isSafety: true,
    check: (history, context) =>
      checkSessionModel(history, context, {
        name: 'sequential',
        implies: () => SESSION_GUARANTEES,
        check: (txns) => checkSequential(txns, context),
      }),
  });
}

export function checkSequential(
  recorded: Transactions,
  context?: CheckContext,
): Verdict & { readonly order?: readonly number[] } {
  const greedy = greedyOrder(recorded, new Budget(context));
  if (greedy)
    return {
      ...verdictFrom('sequential', { facts: factsOf(recorded, 'version order') }),
      order: Array.from(greedy, (t) => recorded.operation[t]),
    };
  const areLists = hasLists(recorded);
  // Reserve half of the time for the fallback search through all interleavings.
  const first =
    context && !areLists ? { ...context, deadline: (context.now() + context.deadline) / 2 } : context;
  const verdict =
    !areLists && mayHaveOpenReads(recorded)
      ? bySources(recorded, first)
      : (areLists ? checkListAppend : checkRwRegister)(
          recorded,
          { level: 'strong session serializable' },
          first,
        );
  const isDecided = verdict.valid !== 'unknown' || areLists;
  const {
    valid,
    reason,
    anomalies,
    extents = [],
    order,
  } = isDecided ? verdict : byFrontiers(recorded, context);
  return {
    ...verdictFrom('sequential', {
      anomalies: valid === false ? anomalies.map((each) => withSequentialWording(each, recorded)) : [],
      reason,
      extents: extents.map((each) => ({ ...each, of: 'operations' })),
      ...(valid === false && extentsOfSessions(recorded, context)),
      facts: factsOf(recorded, isDecided ? 'version order' : 'frontiers: no version order was found'),
    }),
    ...(order && { order }),
  };
}

function factsOf({ length, processes }: Transactions, algorithm: string): Verdict['facts'] {
  return { operations: length, processes: processes.length, algorithm };
}

/** An explanation describes its operations individually only if there are at most this many. */
const DESCRIBED_MAX = 12;

function byFrontiers(
  recorded: Transactions,
  context: CheckContext | undefined,
): Verdict & { readonly order?: readonly number[] } {
  const txns = asRegisters(recorded);
  const limits = context ?? { deadline: Infinity, now: () => 0, memoryBytes: 512e6 };
  const budget = new Budget(limits);
  const order = searchFrontiers(txns, budget);
  if (order) return { ...verdictFrom('sequential', {}), order: order.map((t) => txns.operation[t]) };
  const advice = 'more time or memory, or a workload that writes every value once';
  if (order === undefined)
    return verdictFrom('sequential', { reason: whyUnknown({ ...budget.reached(), advice }) });
  const members = withoutInterleaving(recorded, limits);
  const anomalies = [
    {
      kind: 'not sequential',
      operations: members.map((t) => txns.operation[t]),
      ...explained(
        phrase`${members.length <= DESCRIBED_MAX ? phrase`${describeAll(txns, members)}. ` : ''}In every interleaving of the processes, some read returns a different value.`,
      ),
    },
  ];
  return verdictFrom('sequential', {
    anomalies,
    extents: extentOfExamples(anomalies, txns.length, 'operations'),
  });
}

function withSequentialWording(anomaly: Anomaly, { processes }: Transactions): Anomaly {
  return {
    ...withMentions(anomaly, (mention) => (mention.kind === 'model' ? 'sequentially consistent' : mention)),
    // Adya's names for anomalies describe cycles of dependencies. If no definite cycle was found, use a generic name
    // instead.
    ...(!anomaly.cycle &&
      /^(G2|not sequential)/.test(anomaly.kind) && {
        kind: 'not sequential',
        summary: `No single order of all operations explains the reads of ${count(processes.length, 'client')}.`,
        summaryParts: undefined,
      }),
  };
}
