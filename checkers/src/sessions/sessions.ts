import { causalBase } from '../causal/base.ts';
import { withSessionNames } from '../causal/explain.ts';
import { pramViolation } from '../causal/pram.ts';
import { smallest } from '../causal/smallest.ts';
import { combine, type Anomaly, type CheckContext, type Checker, type Verdict } from '../checker.ts';
import { defineChecker } from '../define-checker.ts';
import { atLeast, extent, extentOfExamples } from '../extent.ts';
import { joinNames } from '../phrases.ts';
import { judgeSources, withCertainSources } from '../sources/judge-sources.ts';
import { Budget, whyUnknown, withinBudget } from '../tools/budget.ts';
import type { Transactions } from '../transactions/columns.ts';
import { Findings, findingsAsAnomalies } from '../transactions/findings.ts';
import { withInterleavings } from '../sources/interleavings.ts';
import { internalAnomalies } from '../transactions/internal.ts';
import { registerReads } from '../transactions/registers/register-reads.ts';
import { OF_SESSIONS } from '../transactions/supported-steps.ts';
import { hasLists, NO_READS } from '../transactions/verdict.ts';
import { writersOf } from '../transactions/writers.ts';
import { verdictFrom } from '../verdict-from.ts';
import { EFFECTS, SESSION_GUARANTEES, TOGETHER, WRITTEN, type SessionGuarantee } from './guarantees.ts';
import { checkSessionModel } from './session-model.ts';
import { withRollbacks } from './rollbacks.ts';
import { Suspects } from './suspects.ts';
import { findViolation } from './violation.ts';
import { withRemark } from '../phrase.ts';

export type Guarantee = SessionGuarantee | 'PRAM';

/** The guarantees that can be checked: the four session guarantees, and PRAM, which implies the first three of them. */
export const GUARANTEES: readonly Guarantee[] = [...SESSION_GUARANTEES, 'PRAM'];

export interface SessionOptions {
  /**
   * The guarantees to check. The default is all of them except PRAM, which a last-writer-wins store does not provide.
   */
  readonly guarantees?: readonly Guarantee[];
}

/**
 * Returns a checker for the session guarantees (Terry et al., 1994; see docs/consistency.md). It supports registers and
 * lists, with or without transactions, as well as sets and counters. The verdict has one part for each guarantee. If
 * the guarantees hold individually but not together, it has an additional part named `session guarantees`.
 *
 * If the history satisfies causal convergence, the check takes as long as checking that model, and it takes a little
 * longer if each session merely has a consistent order of its own. Any other session takes time linear in the part of
 * the history that it spans. Deletes, repeated values and rejected compare-and-sets require an additional search.
 */
export function sessions(options: SessionOptions = {}): Checker {
  const names = { name: nameOf(options), parts: options.guarantees ?? SESSION_GUARANTEES };
  return defineChecker({
    name: names.name,
    id: 'sessions',
    ...OF_SESSIONS,
    hasInitialValue: true,
    isSafety: true,
    check(history, context) {
      const check = (txns: Transactions): Verdict =>
        withInterleavings(txns, context, names, (limits) => checkSessions(txns, options, limits));
      const implies = (name: string): readonly SessionGuarantee[] =>
        impliedBy(GUARANTEES.includes(name as Guarantee) ? [name as Guarantee] : names.parts);
      // PRAM does not apply to set elements that are both added and removed (see sets.ts), so check only the session
      // guarantees that it implies.
      const checkGuarantees = (txns: Transactions): Verdict =>
        names.parts.includes('PRAM')
          ? checkImplied(txns, names.name, impliedBy(names.parts), context)
          : check(txns);
      return checkSessionModel(history, context, { ...names, implies, check, checkGuarantees });
    },
  });
}

function impliedBy(guarantees: readonly Guarantee[]): SessionGuarantee[] {
  const isImplied = (each: SessionGuarantee): boolean =>
    guarantees.includes(each) || (guarantees.includes('PRAM') && each !== 'writes follow reads');
  return SESSION_GUARANTEES.filter(isImplied);
}

/**
 * Checks only the session guarantees that the model `name` implies, and reports the result as the verdict for that
 * model.
 */
export function checkImplied(
  txns: Transactions,
  name: string,
  guarantees: readonly SessionGuarantee[],
  context: CheckContext,
): Verdict {
  const { anomalies, reason, extents } = checkSessions(txns, { guarantees }, context);
  return verdictFrom(name, { anomalies, reason, extents });
}

const nameOf = ({ guarantees = [TOGETHER] }: { readonly guarantees?: readonly string[] }): string =>
  guarantees.join(', ');

export function checkSessions(
  txns: Transactions,
  options: SessionOptions = {},
  context?: CheckContext,
): Verdict {
  const { guarantees = SESSION_GUARANTEES } = options;
  const asked = SESSION_GUARANTEES.filter((each) => guarantees.includes(each));
  const located = withRollbacks(txns);
  let last: Prepared | undefined;
  const judge = (name: Guarantee | typeof TOGETHER): Verdict => {
    const required = name === TOGETHER ? asked : name === 'PRAM' ? SESSION_GUARANTEES.slice(0, 3) : [name];
    const check = (unique: Transactions): Verdict => {
      if (last?.txns !== unique) last = prepare(unique);
      return checkUnique(last, name, required, context);
    };
    return judgeSources(
      located,
      { name, check, isCausal: required.length === SESSION_GUARANTEES.length },
      context,
    );
  };
  const together = asked.length > 1 ? judge(TOGETHER) : undefined;
  const parts = guarantees.map((name) =>
    together?.valid === true && name !== 'PRAM' ? verdictFrom(name, {}) : judge(name),
  );
  const isExplained = parts.some(({ valid, checker }) => valid === false && checker !== 'PRAM');
  if (together && together.valid !== true && !isExplained) parts.push(together);
  const unwritten = parts.find(({ checker }) => checker === WRITTEN);
  return {
    ...combine(nameOf(options), unwritten ? [unwritten] : parts),
    facts: { operations: txns.length, sessions: txns.processes.length },
  };
}

/**
 * Violating reads are counted only if the history has at most this many transactions. In a longer history, counting
 * would delay the verdict, because it takes several times as long as a causal check.
 */
const MAX_COUNTED = 20_000;

/**
 * Counts the reads that definitely violate a session guarantee, no matter which writes the other reads returned. The
 * checkers for sequential and causal consistency find only a few examples themselves, so they use this count to report
 * the extent of a violation. That is valid because both models imply the guarantees.
 */
export function extentsOfSessions(
  txns: Transactions,
  context: CheckContext | undefined,
): Pick<Verdict, 'extents'> {
  if (hasLists(txns) || txns.length > MAX_COUNTED) return {};
  const { extents } = checkSessions(withCertainSources(txns), {}, context);
  return extents ? { extents } : {};
}

/**
 * Preprocessed data that is shared when several guarantees are checked. It requires a history in which each version has
 * a single writer.
 */
interface Prepared {
  readonly txns: Transactions;
  readonly reads: number;
  /** The verdict for reads of values that were never written, or `undefined` if there are no such reads. */
  readonly unwritten: Verdict | undefined;
  readonly suspects: Suspects;
}

function prepare(txns: Transactions): Prepared {
  const findings = new Findings(txns.length);
  const reads = registerReads(txns, writersOf(txns), findings);
  if (!reads.isInternallyConsistent) internalAnomalies(txns, findings);
  const unwritten = readsOfNothingWritten(txns, findings, reads.reads);
  return { txns, reads: reads.reads, unwritten, suspects: new Suspects(causalBase(txns, reads)) };
}

function checkUnique(
  { reads, unwritten, suspects }: Prepared,
  name: Guarantee | typeof TOGETHER,
  required: readonly SessionGuarantee[],
  context: CheckContext | undefined,
): Verdict {
  if (reads === 0) return verdictFrom(name, { reason: NO_READS });
  if (unwritten) return unwritten;
  const budget = new Budget(context);
  return withinBudget(
    () => {
      if (name === 'PRAM') return checkPram(suspects, required, budget);
      if (name === TOGETHER) return checkTogether(suspects, required, budget);
      const found = findViolation(suspects, required, name, budget);
      if (!found) return verdictFrom(name, {});
      const anomaly = smallest(
        suspects.base,
        found.anomaly,
        (part) => findViolation(new Suspects(part), required, name, new Budget())?.anomaly,
      );
      const { readers, isComplete } = found.count();
      const extents = extent(readers, reads, 'reads', EFFECTS[name], name);
      return verdictFrom(name, { anomalies: [anomaly], extents: isComplete ? extents : atLeast(extents) });
    },
    (reached) => verdictFrom(name, { reason: whyUnknown(reached) }),
  );
}

/**
 * Checks whether the guarantees hold in combination. If they do not, the anomaly lists only the guarantees that are
 * needed to make its operations a violation.
 */
function checkTogether(suspects: Suspects, guarantees: readonly SessionGuarantee[], budget: Budget): Verdict {
  const { base } = suspects;
  const find = (part: Suspects, some: readonly SessionGuarantee[]): Anomaly | undefined =>
    findViolation(part, some, TOGETHER, budget)?.anomaly;
  const first = find(suspects, guarantees);
  if (!first) return verdictFrom(TOGETHER, {});
  let shown = suspects;
  const anomaly = smallest(base, first, (part) => {
    const inPart = new Suspects(part);
    const found = find(inPart, guarantees);
    if (found) shown = inPart;
    return found;
  });
  let needed = guarantees;
  for (const guarantee of guarantees.toReversed()) {
    const others = needed.filter((each) => each !== guarantee);
    if (others.length > 0 && find(shown, others)) needed = others;
  }
  const broken = `The store must have violated at least one of ${joinNames(needed.map((each) => `“${each}”`))}.`;
  const anomalies = [withRemark(anomaly, broken)];
  return verdictFrom(TOGETHER, {
    anomalies,
    disproves: ['causal', 'causal memory'],
    extents: extentOfExamples(anomalies, base.txns.length, 'operations'),
  });
}

/**
 * Checks PRAM. The session guarantees that it implies are checked first, because they reveal most violations and take
 * less time.
 */
function checkPram(suspects: Suspects, implied: readonly SessionGuarantee[], budget: Budget): Verdict {
  const { base } = suspects;
  const find = (part: Suspects): Anomaly | undefined =>
    findViolation(part, implied, 'PRAM', budget)?.anomaly ?? pramViolation(part.base, budget);
  const found = find(suspects);
  const anomalies = found ? [smallest(base, found, (part) => find(new Suspects(part)))] : [];
  return verdictFrom('PRAM', {
    anomalies,
    extents: extentOfExamples(anomalies, base.txns.length, 'operations'),
  });
}

/**
 * Builds the verdict for reads that no write can explain. The value was never written, or only failed operations wrote
 * it, or the read missed a write by its own transaction. Returns `undefined` if there are no such reads.
 */
function readsOfNothingWritten(txns: Transactions, findings: Findings, reads: number): Verdict | undefined {
  const found = findings.found.filter((each) => each.kind !== 'G1b' && each.class !== 'fractured');
  if (found.length === 0) return undefined;
  const facts = Object.fromEntries(found.map(({ kind }) => [kind, findings.counts[kind]]));
  const count = Object.values(facts).reduce((sum, n) => sum + n, 0);
  return verdictFrom(WRITTEN, {
    extents: extent(count, reads, 'reads', 'returned values that had not been written'),
    anomalies: findingsAsAnomalies(txns, { found }).map((anomaly) =>
      withSessionNames(txns, { ...anomaly, forbiddenBy: undefined }),
    ),
    facts,
  });
}
