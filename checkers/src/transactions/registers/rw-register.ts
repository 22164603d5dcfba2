import type { Anomaly, CheckContext, Checker } from '../../checker.ts';
import { isRequirement, type Transactions } from '../columns.ts';
import { findCycles, nameCycle, type CycleAnomaly, type CycleReport } from '../graph/cycles.ts';
import { extentsOfTransactions, withExtentsOfSteps } from '../extents.ts';
import { requirementsOf, Findings, findingsAsAnomalies } from '../findings.ts';
import { transactionsOf } from '../from-history.ts';
import { RW, WW } from '../graph/graph.ts';
import { internalAnomalies } from '../internal.ts';
import { checkWithin } from '../../causal/causal.ts';
import {
  consistencyMap,
  FAMILIES,
  implies,
  requirementOf,
  type Consistency,
  type Family,
  type Requirement,
  type Level,
  weakestForbidding,
} from '../levels.ts';
import { judgeRegisters } from './initial-writes.ts';
import { cycleRequirements, type TransactionOptions } from '../lists/list-append.ts';
import { executionOrder } from './execution.ts';
import { explainByMembers, refute } from './refute.ts';
import { certainDependencies, circularReads, cycleAsAnomaly } from './register-cycles.ts';
import { analyseRegisters, type RegisterAnalysis } from './register-versions.ts';
import { replay, replaySnapshots } from '../replay.ts';
import { minimalCoreOfSources, searchSources } from './search-sources.ts';
import { schedule, type Schedule } from './schedule/schedule.ts';
import {
  describeKnown,
  HAS_LISTS,
  hasLists,
  NO_READS,
  verdictOf,
  type TransactionVerdict,
} from '../verdict.ts';
import { withinBudget, Budget, whyUnknown } from '../../tools/budget.ts';
import { defineChecker } from '../../define-checker.ts';
import type { OrderRequirement } from './minimal-core.ts';
import { having } from '../../checker-description.ts';
import { readWithInput } from '../../unlike-written.ts';
import { OF_TRANSACTIONS, strongestLevel } from '../supported-steps.ts';

/**
 * Checks transactions that read and write registers.
 *
 * If every written value is unique, the writer of every value that was read is known. The order of versions is
 * not, and is searched for by executing the transactions (see {@link schedule}). A level is proven by an order of
 * transactions that was replayed, and refuted by a small set of transactions without any order.
 *
 * If values repeat, the source of a read is searched for as well (see {@link searchSources}), for the requested
 * level only. That takes longest without real time or sessions, which exclude most sources.
 */
export function rwRegister(options: TransactionOptions = {}): Checker {
  const level = options.level ?? 'serializable';
  return defineChecker({
    name: `rw-register ${level}`,
    id: 'rw-register',
    ...OF_TRANSACTIONS,
    suggestedBy: having(['txn']),
    findUnsuitable: readWithInput,
    defaultLevel: strongestLevel,
    hasInitialValue: true,
    isSafety: true,
    check: (history, context) =>
      withExtentsOfSteps(
        checkRwRegister(transactionsOf(history, 'registers'), { level }, context),
        history,
        'registers',
        level,
        context,
      ),
  });
}

export function checkRwRegister(
  txns: Transactions,
  options: TransactionOptions = {},
  context?: CheckContext,
): TransactionVerdict {
  const { level = 'serializable' } = options;
  const check = (registers: Transactions): TransactionVerdict => checkLevel(registers, level, context);
  return judgeRegisters(txns, check, context, level);
}

function checkLevel(
  txns: Transactions,
  level: Level,

  context?: CheckContext,
): TransactionVerdict {
  const name = `rw-register ${level}`;
  const findings = new Findings();
  const results: Results = { refuted: [], proven: [], anomalies: [], facts: {}, cycles: {} };
  const levels = (): Consistency =>
    consistencyMap([...requirementsOf(findings), ...results.refuted], results.proven);
  const reason = withinBudget(
    () => judge(txns, level, findings, results, new Budget(context)),
    (reached) => whyUnknown({ ...reached, proven: describeKnown(levels()) }),
  );
  const requirement = requirementOf(level);
  const cycles =
    results.cycles[['single', 'fork', 'any'].includes(requirement.class) ? 'snapshots' : 'reads'];
  return verdictOf(name, txns, level, {
    levels: levels(),
    anomalies: [...findingsAsAnomalies(txns, findings), ...results.anomalies],
    facts: { ...findings.counts, ...results.facts },
    extents: extentsOfTransactions(txns, findings, level, cycles?.countDisjoint(requirement)),
    reason: reason ?? 'the history has no times, so real-time order cannot be checked',
    order: results.order,
  });
}

/** The results so far. They remain valid if a limit is exceeded later. */
interface Results {
  readonly refuted: Requirement[];
  readonly proven: Level[];
  readonly anomalies: Anomaly[];
  readonly facts: Record<string, number | string>;
  /** The cycles that exist in every order of versions: those of reads, and those that allow no snapshots. */
  readonly cycles: { reads?: CycleReport; snapshots?: CycleReport };
  order?: Int32Array;
}

/** Fills in the results. Returns why the remaining levels are undecided, if there is a reason. */
function judge(
  txns: Transactions,
  level: Level,

  findings: Findings,
  results: Results,
  budget: Budget,
): string | undefined {
  if (hasLists(txns)) return HAS_LISTS;
  internalAnomalies(txns, findings);
  const analysis = analyseRegisters(txns, findings);
  if (analysis.reads.reads === 0) return NO_READS;
  results.facts['chains of versions'] = analysis.versions.chains;
  if (analysis.writers.ambiguities > 0) {
    findCertainCycles(analysis, results);
    return judgeRepeatedValues(analysis, level, findings, results, budget);
  }
  const strongest = familiesOf(txns).at(-1) as Family;
  const first = schedule({ ...analysis, family: strongest, snapshot: false }, budget);
  if (first.explains === true && findings.classes.size === 0) {
    // An order that respects everything proves all levels. No graph is needed.
    prove(txns, { family: strongest, snapshot: false }, first.order, results);
    return undefined;
  }
  // There is always an order of versions without dirty writes, so only the findings can refute read
  // uncommitted.
  if (!findings.classes.has('dirty write'))
    results.proven.push(weakestForbidding({ family: strongest, class: 'dirty write' }));
  judgeReadCommitted(analysis, findings, results);
  const isBetween = ['non-monotonic', 'fractured'].includes(requirementOf(level).class);
  if (isBetween) judgeAtomicReads(txns, level, findings, results, budget);
  findCertainCycles(analysis, results);
  const reason = judgeStrongerLevels(analysis, level, findings, results, first, budget);
  if (!isBetween) judgeAtomicReads(txns, level, findings, results, budget);
  return reason;
}

/**
 * Decides the requested level if several transactions wrote the same value. Returns the reason if it is undecided.
 */
function judgeRepeatedValues(
  analysis: RegisterAnalysis,
  level: Level,
  findings: Findings,
  results: Results,
  budget: Budget,
): string {
  const { txns, writers, reads } = analysis;
  const reason = `${writers.ambiguities} values were written to the same key by more than one transaction, and neither an order of the transactions nor a proof that there is none was found; make values unique`;
  const map = consistencyMap([...requirementsOf(findings), ...results.refuted], results.proven);
  if (map[level] !== 'unknown' || !reads.isInternallyConsistent) return reason;
  const { family, class: forbidden } = requirementOf(level);
  const snapshot = forbidden !== 'any';
  const strongest = familiesOf(txns).at(-1) as Family;
  // Most databases are at least as strict as they claim to be.
  for (const withSnapshots of snapshot ? [false, true] : [false]) {
    const order = executionOrder(txns, withSnapshots, budget);
    if (!order) continue;
    prove(txns, { family: strongest, snapshot: withSnapshots }, order, results);
    return reason;
  }
  const found = searchSources(txns, writers, { family, snapshot }, budget);
  results.facts['choices of sources'] = found.attempts;
  if (found.explains === true) prove(txns, { family, snapshot }, found.order, results);
  else if (found.explains === false && (forbidden === 'any' || forbidden === 'fork')) {
    results.refuted.push({ family, class: forbidden });
    const core = minimalCoreOfSources(txns, { family, snapshot }, found.core, budget);
    const members = core.length > 0 ? core : found.core;
    results.anomalies.push({
      operations: members.map((t) => txns.operation[t]),
      forbiddenBy: level,
      ...explainByMembers(analysis, { family, snapshot }, members, level),
    });
  }
  return reason;
}

function familiesOf(txns: Transactions): readonly Family[] {
  return txns.timed ? FAMILIES : ['data', 'process'];
}

/** Read committed forbids only cycles of reads, because versions can be ordered like their writers. */
function judgeReadCommitted(analysis: RegisterAnalysis, findings: Findings, results: Results): void {
  const dirty = findings.classes.has('dirty write') || findings.classes.has('dirty read');
  let weakest: { family: Family; report: CycleReport } | undefined;
  for (const family of familiesOf(analysis.txns).toReversed()) {
    const report = circularReads(certainDependencies(analysis, family));
    if (report) weakest = { family, report };
    else {
      if (!dirty) results.proven.push(weakestForbidding({ family, class: 'dirty read' }));
      break;
    }
  }
  if (!weakest) return;
  results.refuted.push({ family: weakest.family, class: 'dirty read' });
  results.cycles.reads = weakest.report;
  results.anomalies.push(...weakest.report.anomalies.map((cycle) => cycleAsAnomaly(analysis, cycle)));
}

/**
 * Decides the levels between read committed and parallel snapshot isolation: lost updates are among the
 * findings, and the axioms of Biswas & Enea define the other two, here without sessions. Their read committed
 * is monotonic atomic view.
 */
function judgeAtomicReads(
  txns: Transactions,
  level: Level,
  findings: Findings,
  results: Results,
  budget: Budget,
): void {
  const mapped = (): Consistency =>
    consistencyMap([...requirementsOf(findings), ...results.refuted], results.proven);
  if (mapped()['read committed'] === 'proven') results.proven.push('cursor stability');
  const ownSessions = {
    ...txns,
    process: Int32Array.from(txns.process.keys()),
    processes: Array.from(txns.process, (p) => txns.processes[p]),
  };
  for (const [name, axioms] of [
    ['monotonic atomic view', 'read committed'],
    ['read atomic', 'read atomic'],
  ] as const) {
    const { valid, anomalies } = checkWithin(ownSessions, { level: axioms }, budget);
    if (valid === true) results.proven.push(name);
    if (valid !== false) continue;
    const before = mapped()[level];
    results.refuted.push(requirementOf(name));
    if (before !== 'refuted' && implies(level, name))
      results.anomalies.push(...anomalies.map((anomaly) => ({ ...anomaly, forbiddenBy: name })));
  }
}

/**
 * Finds cycles that exist in every order of versions. Chains of reads followed by writes are certain only at
 * levels that forbid lost updates, so these cycles do not refute read committed.
 */
function findCertainCycles(analysis: RegisterAnalysis, results: Results): void {
  const strongest = familiesOf(analysis.txns).at(-1) as Family;
  const report = findCycles(certainDependencies(analysis, strongest));
  results.refuted.push(
    ...cycleRequirements(report).filter((each) => ['single', 'fork', 'any'].includes(each.class)),
  );
  results.cycles.snapshots = report;
  const read = new Set(results.anomalies.map((anomaly) => anomaly.explanation));
  results.anomalies.push(
    ...report.anomalies
      .map((cycle) => cycleAsAnomaly(analysis, asAntiDependencies(cycle)))
      .filter((anomaly) => !read.has(anomaly.explanation)),
  );
}

/**
 * A certain ww edge leads from a transaction that read the initial value to one that overwrote it, which is
 * also an rw edge. One such edge makes the cycle one that the weakest of these levels forbids.
 */
function asAntiDependencies(anomaly: CycleAnomaly): CycleAnomaly {
  if (anomaly.class !== 'dirty read' && anomaly.class !== 'dirty write') return anomaly;
  const first = anomaly.steps.findIndex(({ label }) => label === WW);
  return nameCycle(anomaly.steps.map((step, i) => (i === first ? { ...step, label: RW } : step)));
}

/** The number of transactions above which only the requested level is searched for. */
const MAX_FOR_WHOLE_MAP = 100_000;
/** The conflict limit of a search for a level that was not requested. */
const EXTRA_CONFLICTS = 20_000;

/**
 * Searches for orders from the strongest level to the weakest. Levels that an earlier result implies are
 * skipped.
 */
function judgeStrongerLevels(
  analysis: RegisterAnalysis,
  level: Level,
  findings: Findings,
  results: Results,
  first: Schedule,
  budget: Budget,
): string | undefined {
  const { txns } = analysis;
  const families = familiesOf(txns).toReversed();
  let undecided: string | undefined;
  for (const snapshot of [false, true])
    for (const family of families) {
      const name = weakestForbidding({ family, class: snapshot ? 'fork' : 'any' });
      const map = consistencyMap([...requirementsOf(findings), ...results.refuted], results.proven);
      if (map[name] !== 'unknown') continue;
      const isRequested = map[level] === 'unknown' && (implies(name, level) || implies(level, name));
      if (txns.length > MAX_FOR_WHOLE_MAP && !isRequested) continue;
      if (map[level] !== 'unknown') budget.startExtraBudget();
      const result =
        !snapshot && family === families[0]
          ? first
          : schedule({ ...analysis, family, snapshot }, budget, isRequested ? undefined : EXTRA_CONFLICTS);
      if (result.explains === true) prove(txns, { family, snapshot }, result.order, results);
      else if (result.explains === false) {
        results.refuted.push({ family, class: snapshot ? 'fork' : 'any' });
        results.anomalies.push(refute(analysis, { family, snapshot }, result.core, name, budget));
      } else
        undecided ??= `neither an order nor a proof that there is none was found in ${result.conflicts} attempts; allow more time, or read each key before writing it, which reveals the order of versions`;
    }
  return undecided;
}

/**
 * Records the level that an order proves. If it does not replay, that is an error in the search, unless a transaction of unknown outcome
 * requires a value, which not every search knows.
 */
function prove(
  txns: Transactions,
  { family, snapshot }: OrderRequirement,
  order: Int32Array,
  results: Results,
): void {
  const wrong = (snapshot ? replaySnapshots : replay)(txns, order);
  if (wrong === undefined) {
    results.proven.push(weakestForbidding({ family, class: snapshot ? 'fork' : 'any' }));
    if (!snapshot) results.order ??= order;
  } else if (!txns.kind.some((_, m) => isRequirement(txns, m)))
    throw new Error(`the order that was found does not replay (${wrong}): this is a bug`);
}
