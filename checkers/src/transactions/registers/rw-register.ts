import type { Anomaly, CheckContext, Checker, Verdict } from '../../checker.ts';
import { isRequirement, type Transactions } from '../columns.ts';
import { findCycles, nameCycle, type CycleAnomaly, type CycleReport } from '../graph/cycles.ts';
import { extentsOfTransactions, withExtentsOfSteps } from '../extents.ts';
import { requirementsOf, Findings, findingsAsAnomalies } from '../findings.ts';
import { transactionsOf } from '../from-history.ts';
import { addFutureReads } from '../future-reads.ts';
import { RW, WW } from '../graph/graph.ts';
import { internalAnomalies } from '../internal.ts';
import { withCertainSources } from '../../sources/judge-sources.ts';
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
  type Proof,
  weakestForbidding,
  needsCoordination,
} from '../levels.ts';
import { judgeRegisters, listsAsValues } from './initial-writes.ts';
import { allowingIdleDeletes } from './later-deletes.ts';
import { decideReadCommitted, decideWithDeletes } from './open-sources.ts';
import { writersOf } from '../writers.ts';
import { cycleRequirements, type TransactionOptions } from '../lists/list-append.ts';
import { executionOrder } from './execution.ts';
import { explainByMembers, refute } from './refute.ts';
import { certainDependencies, circularReads, cycleAsAnomaly } from './register-cycles.ts';
import { analyseRegisters, type RegisterAnalysis } from './register-versions.ts';
import { replay, replaySnapshots } from '../replay.ts';
import { minimalCoreOfSources, searchSources } from './search-sources.ts';
import type { Schedule } from './schedule/schedule.ts';
import { FIRST_UNDOS, OrderSearch } from './order-search.ts';
import { withoutSessions } from './sub-history.ts';
import {
  describeKnown,
  HAS_LISTS,
  hasLists,
  NO_READS,
  verdictOf,
  type TransactionVerdict,
} from '../verdict.ts';
import { withinBudget, Budget, EXTRA_MS, extraBudget, whyUnknown } from '../../tools/budget.ts';
import { defineChecker } from '../../define-checker.ts';
import type { OrderRequirement } from './minimal-core.ts';
import { having } from '../../checker-description.ts';
import { readWithInput } from '../../unlike-written.ts';
import { OF_TRANSACTIONS, strongestLevel } from '../supported-steps.ts';

/**
 * Returns a checker for transactions that read and write registers.
 *
 * If every written value is unique, the writer of each value that was read is known. The order of the versions is not,
 * so the checker searches for it by executing the transactions (see {@link OrderSearch}). A level is proven by an order
 * of the transactions that has been replayed, and refuted by a small set of transactions that has no valid order. The
 * requested level is decided first, and the other levels then get an amount of time that is linear in the size of the
 * history.
 *
 * If values repeat, the checker must also search for the write that each read returned (see {@link searchSources}),
 * which it does for the requested level only. This is slowest for levels without real time or sessions, since those
 * orderings rule out most of the candidates. Read committed needs no search, and the sources of reads of deleted keys
 * can be guessed well (see open-sources.ts).
 */
export function rwRegister(options: TransactionOptions = {}): Checker {
  const level = options.level ?? 'serializable';
  return defineChecker({
    name: `rw-register ${level}`,
    id: 'rw-register',
    needsCoordination: needsCoordination(level),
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
  const { family, class: forbidden } = requirementOf(level);
  const check = (part: Transactions): TransactionVerdict => checkWithSources(part, level, context);
  // Deleting an absent key changes nothing, so a valid order may put a delete before a read even though the read ended
  // before the delete began. Only the serializable levels that ignore real time need this special handling.
  return forbidden === 'any' && family !== 'realtime' ? allowingIdleDeletes(txns, check) : check(txns);
}

function checkWithSources(
  txns: Transactions,
  level: Level,
  context: CheckContext | undefined,
): TransactionVerdict {
  const check = (registers: Transactions): TransactionVerdict => checkLevel(registers, level, context);
  const began = context?.now() ?? 0;
  const decided = decideOpenSources(listsAsValues(txns), level, context);
  if (!decided) return judgeRegisters(txns, check, context, level);
  // Skip the general search for a long history whose reads may come from old snapshots. To explain a read that found
  // nothing, the general search tries only the latest delete and a few others, which is not enough for such a history.
  const hasOldSnapshots =
    needsOrder(requirementOf(level)) && decided.levels['strong snapshot isolation'] !== 'proven';
  if (decided.valid === true && hasOldSnapshots && txns.length > MAX_FOR_OLD_SNAPSHOTS) return decided;
  if (context?.defersMap && decided.valid === true) return { ...decided, isMapDeferred: true };
  // Run the general search anyway, because it also decides the other levels and can show why no write explains a read.
  const limits = context && extraBudget(context, began, EXTRA_MS);
  const full = judgeRegisters(txns, (registers) => checkLevel(registers, level, limits), limits, level);
  return full.valid === decided.valid ? full : decided;
}

/**
 * Tries to decide a history with repeated values or deletes by using one of the fast ways of choosing which write each
 * read returned. Returns `undefined` if none of them decides the level.
 */
function decideOpenSources(
  txns: Transactions,
  level: Level,
  context: CheckContext | undefined,
): TransactionVerdict | undefined {
  const requirement = requirementOf(level);
  const isReadCommitted = requirement.class === 'dirty read';
  const hasDeletes = txns.versionValue.includes(null);
  if (!(isReadCommitted || (hasDeletes && needsOrder(requirement))) || hasLists(txns)) return undefined;
  const { ambiguous } = writersOf(txns);
  const hasRepeats = ambiguous.some((isRepeated, v) => isRepeated && txns.versionValue[v] !== null);
  const check = (unique: Transactions): TransactionVerdict => {
    const { isMapDeferred: _, ...verdict } = checkLevel(
      unique,
      level,
      context && { ...context, defersMap: true },
    );
    return verdict;
  };
  if (isReadCommitted) return hasRepeats || hasDeletes ? decideReadCommitted(txns, level, check) : undefined;
  if (hasRepeats || txns.length < MIN_FOR_GUESSES) return undefined;
  const now = context?.now() ?? 0;
  // Use only half of the remaining time, and leave the rest for the general search.
  return decideWithDeletes(
    txns,
    level,
    check,
    context && { ...context, deadline: (now + context.deadline) / 2 },
  );
}

/**
 * If a history has at least this many transactions, a heuristic guesses which write each ambiguous read returned. In a
 * shorter history, the general search tries enough of the possibilities by itself.
 */
const MIN_FOR_GUESSES = 32;
/**
 * A size limit for histories that contain both deletes and reads from old snapshots. If such a history has more
 * transactions than this, the checker stops once the requested level is proven, and does not check the other levels.
 */
const MAX_FOR_OLD_SNAPSHOTS = 2000;

function checkLevel(
  txns: Transactions,
  level: Level,

  context?: CheckContext,
): TransactionVerdict {
  const name = `rw-register ${level}`;
  const findings = new Findings(txns.length);
  const results: Results = { refuted: [], proven: [], anomalies: [], facts: {}, cycles: {} };
  const levels = (): Consistency => levelsOf(findings, results);
  const reason = withinBudget(
    () => judge(txns, level, findings, results, new Budget(context), context?.defersMap),
    (reached) => whyUnknown({ ...reached, proven: describeKnown(levels()) }),
  );
  const requirement = requirementOf(level);
  const cycles = results.cycles[needsOrder(requirement) ? 'snapshots' : 'reads'];
  return verdictOf(name, txns, level, {
    levels: levels(),
    anomalies: [...findingsAsAnomalies(txns, findings), ...results.anomalies],
    facts: { ...findings.counts, ...results.facts },
    extents: extentsOfTransactions(txns, findings, level, cycles?.countDisjoint(requirement)),
    reason: reason ?? 'the history has no timestamps, so real-time order cannot be checked',
    order: results.order,
    isMapDeferred: results.isMapDeferred,
  });
}

/** The results that the check has produced so far. They remain valid even if it later exceeds a limit. */
interface Results {
  readonly refuted: Requirement[];
  readonly proven: Level[];
  readonly anomalies: Anomaly[];
  readonly facts: Record<string, number | string>;
  /**
   * The cycles that exist in every possible order of the versions. `reads` holds those made of reads-from edges.
   * `snapshots` holds those that refute only the snapshot-based isolation levels and stronger ones.
   */
  readonly cycles: { reads?: CycleReport; snapshots?: CycleReport };
  order?: Int32Array;
  isMapDeferred?: boolean;
}

function levelsOf(findings: Findings, { refuted, proven }: Results): Consistency {
  return consistencyMap([...requirementsOf(findings), ...refuted], proven);
}

/**
 * Returns whether a level can be proven only by finding an order of the transactions. All other levels are decided in
 * linear time.
 */
function needsOrder(requirement: Requirement): boolean {
  return ['single', 'fork', 'any'].includes(requirement.class);
}

/**
 * Checks the history and records the outcome in `findings` and `results`. If some isolation levels remain undecided, it
 * may return the reason.
 */
function judge(
  txns: Transactions,
  level: Level,

  findings: Findings,
  results: Results,
  budget: Budget,
  defersMap = false,
): string | undefined {
  if (hasLists(txns)) return HAS_LISTS;
  internalAnomalies(txns, findings);
  addFutureReads(txns, findings);
  const analysis = analyseRegisters(txns, findings);
  if (analysis.reads.reads === 0) return NO_READS;
  results.facts['chains of versions'] = analysis.versions.chains;
  if (analysis.writers.ambiguities > 0) {
    findCertainCycles(analysis, results);
    if (level in AXIOMS) refuteByCertainReads(txns, level as AtomicLevel, results, budget);
    return judgeRepeatedValues(analysis, level, findings, results, budget);
  }
  return judgeUniqueValues(analysis, level, findings, results, budget, defersMap);
}

/**
 * If a history has more transactions than this, the checker does not go on to decide all the other levels once the
 * requested level has been proven.
 */
const MAX_FOR_WHOLE_MAP = 50_000;

/**
 * Checks a history whose written values are unique, deciding the requested level first and then the others. If the
 * requested level remains undecided, it returns the reason.
 */
function judgeUniqueValues(
  analysis: RegisterAnalysis,
  level: Level,
  findings: Findings,
  results: Results,
  budget: Budget,
  defersMap: boolean,
): string | undefined {
  const { txns } = analysis;
  const proofOf = (each: Level): Proof => levelsOf(findings, results)[each];
  const isOpen = (each: Level): boolean => proofOf(each) === 'unknown';
  const readCommitted = once(() => judgeReadCommitted(analysis, findings, results));
  const atomicReads = once(() => judgeAtomicReads(txns, level, findings, results, budget));
  const certainCycles = once(() => findCertainCycles(analysis, results));
  const families = familiesOf(txns).toReversed();
  const searches = [false, true].flatMap((snapshot) =>
    families.map((family) => new OrderSearch(analysis, { family, snapshot })),
  );
  const attempt = (search: OrderSearch, undos: number): void => {
    const found = isOpen(search.level) ? search.attempt(undos, budget) : undefined;
    if (found?.explains) prove(txns, search.requirement, found.order, results);
  };
  const recordRefutation = ({ level: name, requirement, result }: OrderSearch): void => {
    if (result?.explains !== false || !isOpen(name)) return;
    results.refuted.push(requirementOf(name));
    results.anomalies.push(refute(analysis, requirement, result.core, name, budget));
  };

  const requested = requirementOf(level);
  // Session order and real time leave fewer orders to try, so it is often faster to prove a stronger level that
  // respects them.
  const proving = searches.filter(
    (search) => search.requirement.snapshot === (requested.class !== 'any') && implies(search.level, level),
  );
  const exact = proving.at(-1);
  if (needsOrder(requested)) {
    // Try the strictest search first, because a single order that meets the strongest requirement proves all levels.
    for (const search of new Set([searches[0], ...proving])) if (isOpen(level)) attempt(search, FIRST_UNDOS);
    if (proofOf(level) !== 'proven') {
      readCommitted();
      certainCycles();
    }
    const mayGoOn = (): boolean => isOpen(level) && exact?.isOver === false;
    if (mayGoOn()) atomicReads();
    for (let undos = 4 * FIRST_UNDOS; mayGoOn(); undos *= 4) {
      exact?.inferCycle(undos, budget);
      for (const search of proving) if (mayGoOn()) attempt(search, undos);
    }
    if (isOpen(level)) proving.forEach(recordRefutation);
  } else if (
    isOpen(level) &&
    level in AXIOMS &&
    checkAxioms(txns, level as AtomicLevel, budget).valid === true
  )
    results.proven.push(level);
  else {
    readCommitted();
    if (isOpen(level)) atomicReads();
  }

  const isLong = txns.length > MAX_FOR_WHOLE_MAP;
  if (defersMap && proofOf(level) === 'proven') {
    results.isMapDeferred = proofOf(searches[0].level) !== 'proven' && !(isLong && searches[0].result);
    return undefined;
  }
  if (!isOpen(level)) budget.startExtraBudget();
  if (!searches[0].result) attempt(searches[0], FIRST_UNDOS);
  if (proofOf(searches[0].level) === 'proven' || (isLong && proofOf(level) === 'proven')) return undefined;
  readCommitted();
  certainCycles();
  for (const search of searches) {
    if (!isLong && !search.result) attempt(search, FIRST_UNDOS);
    recordRefutation(search);
  }
  atomicReads();
  return exact?.result && whyNoOrder(exact.result);
}

function whyNoOrder({ explains, conflicts }: Schedule): string {
  return explains === false
    ? 'the history violates snapshot isolation, but no cycle that this weaker level forbids could ' +
        'be proven; read each key before writing it, which reveals the order of versions'
    : `the search could neither find a valid order nor rule one out in ${conflicts} ` +
        'attempts; read each key before writing it, which reveals the order of versions';
}

function once(act: () => void): () => void {
  let isDone = false;
  return () => {
    if (!isDone) act();
    isDone = true;
  };
}

/**
 * Decides the requested level for a history in which several transactions wrote the same value. Returns the reason to
 * report if the level remains undecided.
 */
function judgeRepeatedValues(
  analysis: RegisterAnalysis,
  level: Level,
  findings: Findings,
  results: Results,
  budget: Budget,
): string {
  const { txns, writers, reads } = analysis;
  const reason =
    `${writers.ambiguities} values were written to the same key by more than one transaction, and the search ` +
    'could neither find a valid order of the transactions nor rule one out; make values unique';
  if (levelsOf(findings, results)[level] !== 'unknown' || !reads.isInternallyConsistent) return reason;
  const { family, class: forbidden } = requirementOf(level);
  const snapshot = forbidden !== 'any';
  const strongest = familiesOf(txns).at(-1) as Family;
  // No order can explain a dirty read, so a search would be pointless. The requested level has not been refuted, so it
  // must be read uncommitted, which holds unless a dirty write has already been found.
  if (findings.classes.has('dirty read')) {
    results.proven.push(weakestForbidding({ family: strongest, class: 'dirty write' }));
    return reason;
  }
  // First try to find an order that respects real time and sessions, because most databases are at least as strict as
  // they claim to be.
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

/**
 * Decides read committed and the levels related to it. Only cycles of reads-from edges matter here, because the
 * versions can always be put in the same order as their writers.
 */
function judgeReadCommitted(analysis: RegisterAnalysis, findings: Findings, results: Results): void {
  const families = familiesOf(analysis.txns).toReversed();
  // The versions can always be ordered so that there is no cycle of writes. Read uncommitted therefore holds, unless an
  // anomaly of the class `dirty write` has already been found directly.
  if (!findings.classes.has('dirty write'))
    results.proven.push(weakestForbidding({ family: families[0], class: 'dirty write' }));
  const dirty = findings.classes.has('dirty write') || findings.classes.has('dirty read');
  let weakest: { family: Family; report: CycleReport } | undefined;
  for (const family of families) {
    const report = circularReads(certainDependencies(analysis, family));
    if (report) weakest = { family, report };
    else {
      if (!dirty) results.proven.push(weakestForbidding({ family, class: 'dirty read' }));
      break;
    }
  }
  if (levelsOf(findings, results)['read committed'] === 'proven') results.proven.push('cursor stability');
  if (!weakest) return;
  results.refuted.push({ family: weakest.family, class: 'dirty read' });
  results.cycles.reads = weakest.report;
  results.anomalies.push(...weakest.report.anomalies.map((cycle) => cycleAsAnomaly(analysis, cycle)));
}

/**
 * The isolation levels that are checked with the axioms of Biswas & Enea, ignoring sessions. The keys are our names for
 * the levels, and the values are the names used in their paper.
 */
const AXIOMS = { 'monotonic atomic view': 'read committed', 'read atomic': 'read atomic' } as const;
type AtomicLevel = keyof typeof AXIOMS;

function checkAxioms(txns: Transactions, level: AtomicLevel, budget: Budget): Verdict {
  return checkWithin(withoutSessions(txns), { level: AXIOMS[level] }, budget);
}

/**
 * Tries to refute an isolation level in a history with repeated values. It checks the level's axioms, but ignores every
 * read that could have returned more than one write.
 */
function refuteByCertainReads(
  txns: Transactions,
  level: AtomicLevel,
  results: Results,
  budget: Budget,
): void {
  const { valid, anomalies } = checkAxioms(withCertainSources(txns), level, budget);
  if (valid !== false) return;
  results.refuted.push(requirementOf(level));
  results.anomalies.push(...anomalies.map((anomaly) => ({ ...anomaly, forbiddenBy: level })));
}

/**
 * Decides the levels between read committed and parallel snapshot isolation. Lost updates need no check here, because
 * an earlier pass has already detected them.
 */
function judgeAtomicReads(
  txns: Transactions,
  level: Level,
  findings: Findings,
  results: Results,
  budget: Budget,
): void {
  for (const name of Object.keys(AXIOMS) as AtomicLevel[]) {
    if (levelsOf(findings, results)[name] === 'proven') continue;
    const { valid, anomalies } = checkAxioms(txns, name, budget);
    if (valid === true) results.proven.push(name);
    if (valid !== false) continue;
    const before = levelsOf(findings, results)[level];
    results.refuted.push(requirementOf(name));
    if (before !== 'refuted' && implies(level, name))
      results.anomalies.push(...anomalies.map((anomaly) => ({ ...anomaly, forbiddenBy: name })));
  }
}

/**
 * Finds the cycles that exist in every possible order of the versions. If a transaction read a version and then wrote
 * the key, it is assumed to have replaced that very version. Only levels that forbid lost updates guarantee this, so
 * these cycles do not refute read committed.
 */
function findCertainCycles(analysis: RegisterAnalysis, results: Results): void {
  const strongest = familiesOf(analysis.txns).at(-1) as Family;
  const report = findCycles(certainDependencies(analysis, strongest));
  results.refuted.push(...cycleRequirements(report).filter(needsOrder));
  results.cycles.snapshots = report;
  const read = new Set(results.anomalies.map((anomaly) => anomaly.explanation));
  results.anomalies.push(
    ...report.anomalies
      .map((cycle) => cycleAsAnomaly(analysis, asAntiDependencies(cycle)))
      .filter((anomaly) => !read.has(anomaly.explanation)),
  );
}

/**
 * Relabels one ww edge of a G0 or G1c cycle as rw, so that the cycle refutes parallel snapshot isolation and stronger
 * levels, but not read committed. This is valid because a ww edge between register transactions is certain only if the
 * first read the initial value and the second overwrote it, which is also an anti-dependency.
 */
function asAntiDependencies(anomaly: CycleAnomaly): CycleAnomaly {
  if (anomaly.class !== 'dirty read' && anomaly.class !== 'dirty write') return anomaly;
  const first = anomaly.steps.findIndex(({ label }) => label === WW);
  return nameCycle(anomaly.steps.map((step, i) => (i === first ? { ...step, label: RW } : step)));
}

/**
 * Replays an order and records the level that it proves. If the replay fails, this function normally throws, because
 * the search has a bug. The exception is a history with a conditional operation whose outcome is unknown, such as a
 * compare-and-set, because not every search takes its condition into account.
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
