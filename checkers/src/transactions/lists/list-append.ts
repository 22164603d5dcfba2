import type { Anomaly, CheckContext, Checker } from '../../checker.ts';
import { INITIAL, LIST, READ, type Transactions } from '../columns.ts';
import { findCycles, type CycleReport, type Dependencies, type Step } from '../graph/cycles.ts';
import { extentsOfTransactions, withExtentsOfSteps } from '../extents.ts';
import { graphOf, RT, SO } from '../graph/graph.ts';
import { components } from '../graph/components.ts';
import { explainCycle, listReason, precedences, witnessesOf } from '../graph/explain.ts';
import { partialViews } from './atomic-reads.ts';
import { transactionsOf, contentsOf } from '../from-history.ts';
import { addFutureReads } from '../future-reads.ts';
import { internalAnomalies } from '../internal.ts';
import {
  consistencyMap,
  FAMILIES,
  requirementOf,
  weakestForbidding,
  type Consistency,
  type Requirement,
  type Level,
  LEVELS,
  needsCoordination,
} from '../levels.ts';
import { requirementsOf, Findings, findingsAsAnomalies } from '../findings.ts';
import { listAnomalies } from './list-anomalies.ts';
import { listEdges } from './list-edges.ts';
import { listOrderOf, type ListOrder } from './list-order.ts';
import { ordersOfUnreadAppends } from './order-unread-appends.ts';
import { addRealTimeEdges, addSessionEdges } from '../graph/order-edges.ts';
import { replay } from '../replay.ts';
import { NO_READS, verdictOf, type TransactionVerdict } from '../verdict.ts';
import { writersOf, type Writers } from '../writers.ts';
import { defineChecker } from '../../define-checker.ts';
import { OK } from '../../history/outcome-codes.ts';
import { Budget, whyUnknown, withinBudget } from '../../tools/budget.ts';
import { readWithInput } from '../../unlike-written.ts';
import { OF_TRANSACTIONS, strongestLevel } from '../supported-steps.ts';
import { explained, type Words } from '../../phrase.ts';

export interface TransactionOptions {
  /**
   * The isolation level that decides the verdict. The results for all other levels are reported as well. The default is
   * strict serializable for lists, and serializable for registers.
   */
  readonly level?: Level;
}

/**
 * Returns a checker for transactions that append to lists and read whole lists, in the manner of Elle (Kingsbury &
 * Alvaro, VLDB 2020).
 *
 * A list records its own history, so the order of versions, and with it every dependency, can be read off directly
 * instead of being inferred. Every anomaly that is reported is therefore certain. If there is none, serializability is
 * proven by replaying an order of the transactions. The time is linear in the size of the history, except for the
 * search for example cycles, which has a budget.
 */
export function listAppend(options: TransactionOptions = {}): Checker {
  const level = options.level ?? 'strict serializable';
  return defineChecker({
    name: `list-append ${level}`,
    id: 'list-append',
    needsCoordination: needsCoordination(level),
    ...OF_TRANSACTIONS,
    suggestedBy: (history) => history.names.includes('txn') && contentsOf(history) === 'lists',
    findUnsuitable: readWithInput,
    defaultLevel: strongestLevel,
    isSafety: true,
    check: (history, context) =>
      withExtentsOfSteps(
        checkListAppend(transactionsOf(history, 'lists'), { level }, context),
        history,
        'lists',
        level,
        context,
      ),
  });
}

export function checkListAppend(
  transactions: Transactions,
  options: TransactionOptions = {},
  context?: CheckContext,
): TransactionVerdict {
  const txns = readNilAsEmpty(transactions);
  const level = options.level ?? 'strict serializable';
  if (readsAnything(txns)) return judge(txns, level, new Budget(context), context?.defersMap);
  return verdictOf(`list-append ${level}`, txns, level, {
    levels: consistencyMap([], []),
    anomalies: [],
    facts: {},
    extents: [],
    reason: NO_READS,
  });
}

function judge(txns: Transactions, level: Level, budget: Budget, defersMap = false): TransactionVerdict {
  const findings = new Findings(txns.length);
  const writers = writersOf(txns);
  const order = listOrderOf(txns, writers);

  listAnomalies(txns, writers, order, findings);
  internalAnomalies(txns, findings);
  addFutureReads(txns, findings);

  const dependencies = dependenciesOf(txns, writers, order);
  const report = findCycles(dependencies);
  const acyclic = report.order ?? orderIgnoringRealTime(report, dependencies);
  const witness = acyclic?.filter((t) => order.committed[t]);
  const hasNoFindings = findings.found.length === 0;
  const replayError = witness && hasNoFindings ? replay(txns, witness) : 'anomalies';
  const views = report.count > 0 ? partialViews(txns, writers, order) : [];
  const violated: Requirement[] = [
    ...requirementsOf(findings),
    ...cycleRequirements(report),
    ...views.map((view) => view.violated),
  ];
  const known = {
    replayed: replayError === undefined,
    hasNoFindings,
    timed: txns.timed,
    partial: dependencies.partial,
    ambiguous: writers.ambiguities > 0,
    incompatible: hasIncompatibleOrders(findings),
  };
  const proven = provenLevels(report, known);
  const triesOrders = known.partial && report.count > 0 && !known.ambiguous && !known.incompatible;
  const goal = { violated, proven, level, defersMap };
  if (triesOrders) proven.push(...provenByOrders(txns, writers, order, dependencies, goal, budget));
  const levels = consistencyMap(violated, proven);
  return verdictOf(`list-append ${level}`, txns, level, {
    levels,
    anomalies: [
      ...anomaliesOf(txns, writers, order, findings, report),
      // Report a fractured or non-monotonic read only if the requested level is the weakest one that forbids it. At
      // stronger levels, such a read is already reported as a cycle.
      ...views.flatMap(({ anomaly }) => (anomaly.forbiddenBy === level ? anomaly : [])),
    ],
    facts: {
      ...findings.counts,
      dependencies: dependencies.certain,
      ...(report.count > 0 && { 'cyclic components': report.count, 'largest component': report.largest }),
    },
    extents: extentsOfTransactions(txns, findings, level, report.countDisjoint(requirementOf(level))),
    reason:
      budget.reason === undefined
        ? reasonForUnknown(txns, writers, findings, level, levels)
        : whyUnknown({
            ...budget.reached(),
            advice:
              'more time, or a final read of every key, so that the order of appends does not have to be guessed',
          }),
    order: replayError === undefined ? witness : undefined,
    isMapDeferred: defersMap && triesOrders && levels[level] === 'proven' && !isWholeMap(txns, levels),
  });
}

interface ListDependencies extends Dependencies {
  /** The number of dependency edges that follow from the lists alone, without session order or real time. */
  readonly certain: number;
  readonly partial: boolean;
}

/**
 * Builds the full dependency graph, from the dependencies that the lists show plus session order and real-time order.
 */
function dependenciesOf(txns: Transactions, writers: Writers, order: ListOrder): ListDependencies {
  const { edges, nodes: firstRealTimeJunction, partial } = listEdges(txns, writers, order);
  const certain = edges.length;
  addSessionEdges(edges, txns, order.committed);
  const nodes = txns.timed
    ? addRealTimeEdges(edges, txns, order.committed, firstRealTimeJunction)
    : firstRealTimeJunction;
  return { transactions: txns.length, firstRealTimeJunction, nodes, edges, certain, partial };
}

/**
 * If some appends were never read, their order is unknown, and some levels can be proven only by trying several orders.
 * In a history with more transactions than this, the checker tries such orders only for the requested level.
 */
const MAX_FOR_WHOLE_MAP = 100_000;

/**
 * Returns whether further checking would add nothing to the results for the isolation levels. That is the case if no
 * level is unknown, or if the history is too large to try more orders of its unread appends.
 */
function isWholeMap(txns: Transactions, levels: Consistency): boolean {
  return txns.length > MAX_FOR_WHOLE_MAP || !Object.values(levels).includes('unknown');
}

/**
 * Returns the levels that can be proven by choosing an order for the appends that no transaction read. It tries orders
 * until no level is unknown or a limit is exceeded.
 */
function provenByOrders(
  txns: Transactions,
  writers: Writers,
  order: ListOrder,
  dependencies: ListDependencies,
  {
    violated,
    proven,
    level,
    defersMap,
  }: { violated: Requirement[]; proven: readonly Level[]; level: Level; defersMap: boolean },
  budget: Budget,
): Level[] {
  const found: Level[] = [];
  const isDone = (): boolean => {
    const levels = consistencyMap(violated, [...proven, ...found]);
    if (levels[level] === 'unknown') return false;
    budget.startExtraBudget();
    return (defersMap && levels[level] === 'proven') || isWholeMap(txns, levels);
  };
  if (isDone()) return found;
  return withinBudget(
    () => {
      for (const complete of ordersOfUnreadAppends(txns, writers, order, dependencies, level, budget)) {
        const report = findCycles(dependenciesOf(complete.txns, writers, complete.order));
        found.push(...levelsWithoutCycles(report, txns.timed));
        if (isDone()) break;
      }
      return found;
    },
    () => found,
  );
}

/**
 * Orders the transactions by their dependencies, ignoring real time. If there are still cycles without the real-time
 * edges, it ignores session order as well. Returns `undefined` if even that does not rule out cycles.
 */
function orderIgnoringRealTime(
  report: CycleReport,
  { nodes, edges, transactions }: Pick<Dependencies, 'nodes' | 'edges' | 'transactions'>,
): Int32Array | undefined {
  const kept = (['process', 'data'] as const).find((family) => report.exists.get(`${family} any`) === false);
  if (kept === undefined) return undefined;
  const mask = 0xff & ~RT & (kept === 'data' ? ~SO : 0xff);
  return components(graphOf(nodes, edges, mask))
    .order.filter((v) => v < transactions)
    .toReversed();
}

/**
 * Converts reads of nil into reads of the empty list, because some systems return nil for a key that has had no
 * appends.
 */
export function readNilAsEmpty(txns: Transactions): Transactions {
  if (!txns.kind.includes(READ)) return txns;
  const kind = txns.kind.slice();
  const value = txns.value.slice();
  for (let m = 0; m < kind.length; m++) {
    if (kind[m] !== READ || value[m] !== INITIAL) continue;
    kind[m] = LIST;
    value[m] = 0;
  }
  return { ...txns, kind, value };
}

function readsAnything(txns: Transactions): boolean {
  for (let t = 0; t < txns.length; t++)
    if (txns.outcome[t] === OK)
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++) if (txns.kind[m] === LIST) return true;
  return false;
}

/** Returns the isolation requirements that the reported cycles violate. */
export function cycleRequirements(report: CycleReport): Requirement[] {
  const violated: Requirement[] = [];
  for (const [cell, exists] of report.exists) {
    const family = FAMILIES.find((name) => cell.startsWith(`${name} `)) as Requirement['family'];
    if (exists) violated.push({ family, class: cell.slice(family.length + 1) as Requirement['class'] });
  }
  return violated;
}

/**
 * Returns the isolation levels that the search for cycles has proven. If there is no cycle at all, the replayed order
 * proves the strongest level whose edges were included. Otherwise, a level is proven if there is no cycle of the class
 * that it forbids.
 *
 * Whether any cycle exists does not depend on the order of the unread appends. The shape of a cycle may depend on it,
 * however, so levels that forbid only some shapes are proven only if every version has a known position. If lists
 * contradict each other, no position is certain, because the order in the longest list may produce no cycle while the
 * order in another list does.
 */
function provenLevels(
  report: CycleReport,
  known: {
    replayed: boolean;
    hasNoFindings: boolean;
    timed: boolean;
    partial: boolean;
    ambiguous: boolean;
    incompatible: boolean;
  },
): Level[] {
  if (known.ambiguous || known.incompatible) return [];
  if (report.count === 0) {
    // A history with anomalies other than cycles cannot be replayed. Even so, the absence of cycles proves every level
    // that those anomalies do not refute.
    if (!known.replayed && known.hasNoFindings) return [];
    return ['strong session serializable', ...(known.timed ? (['strict serializable'] as const) : [])];
  }
  const levels = levelsWithoutCycles(report, known.timed);
  return known.partial ? levels.filter((level) => requirementOf(level).class === 'any') : levels;
}

/**
 * Returns the isolation levels for which the report contains no forbidden cycle. These levels are proven, provided that
 * the order of all appends is known.
 */
function levelsWithoutCycles(report: CycleReport, timed: boolean): Level[] {
  return LEVELS.filter((level) => {
    const { family, class: forbidden } = requirementOf(level);
    // The levels between read committed and parallel snapshot isolation have no class of cycles of their own. They are
    // refuted by anomalies that are detected separately.
    const cycles = ['lost update', 'non-monotonic', 'fractured'].includes(forbidden)
      ? 'dirty read'
      : forbidden;
    return (timed || family !== 'realtime') && report.exists.get(`${family} ${cycles}`) === false;
  });
}

function anomaliesOf(
  txns: Transactions,
  writers: Writers,
  order: ListOrder,
  findings: Findings,
  report: CycleReport,
): Anomaly[] {
  const operations = (members: readonly number[]): number[] => members.map((t) => txns.operation[t]);
  const reason = (step: Step): Words => listReason(txns, writers, order, step);
  return [
    ...findingsAsAnomalies(txns, findings),
    ...report.anomalies.map((anomaly) => ({
      kind: anomaly.name,
      forbiddenBy: weakestForbidding(anomaly),
      operations: operations([
        ...anomaly.steps.map((step) => step.from),
        ...witnessesOf(txns, order, anomaly.steps),
      ]),
      ...explained(explainCycle(txns, anomaly, reason)),
      cycle: precedences(txns, anomaly, reason),
    })),
  ];
}

/** Returns whether the lists that were read imply contradictory orders of the appends. */
function hasIncompatibleOrders({ counts }: Findings): boolean {
  return counts['incompatible order'] !== undefined;
}

function reasonForUnknown(
  txns: Transactions,
  writers: Writers,
  findings: Findings,
  level: Level,
  levels: Consistency,
): string {
  if (writers.ambiguities > 0)
    return `${writers.ambiguities} elements were appended to the same key by more than one transaction, so the source of a read is unknown; make elements unique`;
  if (hasIncompatibleOrders(findings))
    return 'some reads of a list contradict each other, so the order of its appends is unknown; check read committed, which forbids that';
  if (!txns.timed && level !== 'serializable' && levels['strong session serializable'] === 'proven')
    return 'the history has no timestamps, so real-time order cannot be checked; it is strong session serializable';
  return 'some appends were never read, so their order is unknown and may hide a cycle; read every key at the end';
}
