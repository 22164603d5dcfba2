import { combine, type Anomaly, type CheckContext, type Checker, type Verdict } from '../checker.ts';
import { extent, extentOfExamples } from '../extent.ts';
import { causalBase, type CausalBase } from '../causal/base.ts';
import { orderCycle } from '../causal/commit-order.ts';
import { describeCycle } from '../causal/explain.ts';
import { pramViolation } from '../causal/pram.ts';
import type { Transactions } from '../transactions/columns.ts';
import { Findings, findingsAsAnomalies } from '../transactions/findings.ts';
import { WR } from '../transactions/graph/graph.ts';
import { transactionsOf } from '../transactions/from-history.ts';
import { judgeRegisters } from '../transactions/registers/initial-writes.ts';
import { HAS_LISTS, hasLists, NO_READS } from '../transactions/verdict.ts';
import { registerReads, type RegisterReads } from '../transactions/registers/register-reads.ts';
import { writersOf } from '../transactions/writers.ts';
import { Clients } from './clients.ts';
import { flipFlops, directStaleReads } from './direct-stale-reads.ts';
import { newerWrites } from './newer-writes.ts';
import { StaleReads, type SessionGuarantee, type StaleRead } from './stale-read.ts';
import { indirectStaleReads } from './indirect-stale-reads.ts';
import { whyUnknown, withinBudget, Budget } from '../tools/budget.ts';
import { verdictFrom } from '../verdict-from.ts';
import { defineChecker } from '../define-checker.ts';
import { OF_TRANSACTIONS } from '../transactions/supported-steps.ts';

/**
 * # Session guarantees
 *
 * ```
 *   read your writes       after a client writes x, its reads of x return that version or a newer one
 *   monotonic reads        after a client reads x, its later reads of x return that version or a newer one
 *   monotonic writes       a client that observes a write also observes all earlier writes by the same writer
 *   writes follow reads    a client that observes a write also observes the versions that its writer had read before
 *   PRAM                   the first three together: each process observes all writes in the order of their processes
 * ```
 *
 * A version is certainly older than another if it is the initial one, or if one process wrote both. Otherwise
 * the order is inferred from causality or real time. Inferred violations make the verdict `unknown` and are
 * reported as inferred. Each guarantee is checked by itself; one read can violate several. A read of a value
 * that was never written violates all.
 */
export const GUARANTEES = [
  'read your writes',
  'monotonic reads',
  'monotonic writes',
  'writes follow reads',
  'PRAM',
] as const;

export type Guarantee = (typeof GUARANTEES)[number];

export interface SessionOptions {
  /** The guarantees to check. Default: all except PRAM, which takes a search per process. */
  readonly guarantees?: readonly Guarantee[];
}

const SESSION_GUARANTEES: readonly Guarantee[] = GUARANTEES.slice(0, 4);

/** Checks the session guarantees of reads and writes with unique values, single or in transactions. */
export function sessions(options: SessionOptions = {}): Checker {
  const name = (options.guarantees ?? ['session guarantees']).join(', ');
  return defineChecker({
    name,
    id: 'sessions',
    ...OF_TRANSACTIONS,
    hasInitialValue: true,
    isSafety: true,
    check: (history, context) => checkSessions(transactionsOf(history), options, context),
  });
}

export function checkSessions(
  txns: Transactions,
  options: SessionOptions = {},
  context?: CheckContext,
): Verdict {
  return judgeRegisters(txns, (registers) => checkRegisters(registers, options, context), context);
}

/**
 * How many reads violate a session guarantee. Sequential and causal consistency imply all four, and their
 * checkers find only some examples.
 */
export function extentsOfSessions(
  txns: Transactions,
  context: CheckContext | undefined,
): Pick<Verdict, 'extents'> {
  const { extents } = checkSessions(txns, {}, context);
  return extents ? { extents } : {};
}

function checkRegisters(
  txns: Transactions,
  options: SessionOptions,
  context: CheckContext | undefined,
): Verdict {
  const name = (options.guarantees ?? ['session guarantees']).join(', ');
  const unknown = (reason: string): Verdict => verdictFrom(name, { reason });
  const budget = new Budget(context);
  return withinBudget(
    () => {
      const findings = new Findings();
      const reads = registerReads(txns, writersOf(txns), findings);
      if (hasLists(txns)) return unknown(HAS_LISTS);
      if (reads.reads === 0) return unknown(NO_READS);
      const base = causalBase(txns, reads);
      const parts = judge(base, reads, options.guarantees ?? SESSION_GUARANTEES, budget);
      const unwritten = readsOfNothingWritten(txns, findings, reads.reads);
      return {
        ...combine(name, unwritten ? [unwritten, ...parts] : parts),
        facts: { operations: txns.length, processes: txns.processes.length, reads: reads.reads },
      };
    },
    (reached) => unknown(whyUnknown(reached)),
  );
}

function judge(
  base: CausalBase,
  reads: RegisterReads,
  guarantees: readonly Guarantee[],
  budget: Budget,
): readonly Verdict[] {
  const clients = new Clients(base);
  const newerWritesOf = newerWrites(base, clients);
  const direct = new StaleReads();
  directStaleReads(base, clients, newerWritesOf, direct);
  flipFlops(base, clients, direct);
  const indirect = indirectStaleReads(base, clients, newerWritesOf, budget);
  return guarantees.map((guarantee): Verdict => {
    if (guarantee === 'PRAM') return pram(base, direct, reads, budget);
    const isWritesFollowReads = guarantee === 'writes follow reads';
    const cycle = isWritesFollowReads && indirect.hasCycle ? readCycle(base) : undefined;
    return guaranteeVerdict(guarantee, base, {
      reads: reads.reads,
      cycle,
      certain: (isWritesFollowReads ? indirect.found : direct).count(guarantee, true) + (cycle ? 1 : 0),
      inferred: indirect.found.count(guarantee, false),
      shown: [
        ...(isWritesFollowReads ? indirect.found : direct).of(guarantee, true),
        ...indirect.found.of(guarantee, false),
      ],
      unknownReason:
        indirect.reason ??
        (isWritesFollowReads ? indirect.incompletePathsReason : undefined) ??
        (reads.ambiguous > 0 ? ambiguityReason(reads.ambiguous) : undefined),
    });
  });
}

interface GuaranteeFindings {
  /** The number of reads in the history. */
  readonly reads: number;
  readonly cycle?: Anomaly | undefined;
  readonly certain: number;
  readonly inferred: number;
  readonly shown: readonly StaleRead[];
  /** Why the guarantee may be violated even if no violation was found. */
  readonly unknownReason: string | undefined;
}

function guaranteeVerdict(guarantee: Guarantee, base: CausalBase, found: GuaranteeFindings): Verdict {
  const { reads, cycle, certain, inferred, shown, unknownReason } = found;
  const reason =
    inferred > 0
      ? `${inferred} reads are stale only if versions follow the order of causality or time, which is not certain`
      : unknownReason;
  const valid = certain > 0 ? false : reason === undefined || 'unknown';
  const effect = EFFECTS[guarantee];
  return {
    checker: guarantee,
    valid,
    ...(valid === 'unknown' && reason !== undefined && { reason }),
    ...(valid === false && { disproves: [guarantee] }),
    anomalies: [...(cycle ? [cycle] : []), ...shown.map((each) => anomalyOf(base, guarantee, each))],
    ...(valid === false &&
      effect !== undefined && { extents: extent(certain, reads, 'reads', effect, guarantee) }),
    facts: { certain, inferred },
  };
}

/** How a read violates each guarantee. */
const EFFECTS = {
  'read your writes': 'missed a write of the same client',
  'monotonic reads': 'returned older values than the client had already read',
  'monotonic writes': 'showed the writes of a client in the wrong order',
  'writes follow reads': 'missed a write that an earlier read depended on',
  // Not counted, because a read may violate several of the guarantees that PRAM includes.
  PRAM: undefined,
} as const satisfies Readonly<Record<Guarantee, string | undefined>>;

function ambiguityReason(ambiguous: number): string {
  return `${ambiguous} reads returned values that more than one operation wrote; make written values unique`;
}

/** Session order and reads-from form a cycle, so no order of the writes follows all reads. */
function readCycle(base: CausalBase): Anomaly | undefined {
  const cycle = orderCycle(base, undefined, WR);
  return cycle && describeCycle(base, 'writes follow reads', cycle);
}

/** Reads of values that no operation wrote, or only failed ones. These violate every guarantee. */
function readsOfNothingWritten(txns: Transactions, findings: Findings, reads: number): Verdict | undefined {
  const anomalies = findingsAsAnomalies(txns, findings).filter(({ kind }) => kind !== 'G1b');
  if (anomalies.length === 0) return undefined;
  const { G1b: _, ...facts } = findings.counts;
  return verdictFrom('reads of what was written', {
    extents: extent(
      Object.values(facts).reduce((sum, n) => sum + n, 0),
      reads,
      'reads',
      'returned values that had not been written',
    ),
    anomalies: anomalies.map(({ forbiddenBy: __, ...anomaly }) => anomaly),
    facts,
  });
}

function anomalyOf({ txns }: CausalBase, guarantee: string, each: StaleRead): Anomaly {
  return {
    kind: each.certain ? guarantee : `${guarantee} (inferred)`,
    key: txns.keys[each.key],
    operations: [...new Set(each.transactions)].map((t) => txns.operation[t]),
    explanation: each.explanation,
  };
}

/**
 * The first three guarantees are necessary for PRAM. If they hold, each process is searched for further
 * violations.
 */
function pram(
  base: CausalBase,
  direct: StaleReads,
  { ambiguous, reads }: RegisterReads,
  budget: Budget,
): Verdict {
  const necessary = SESSION_GUARANTEES.slice(0, 3) as readonly SessionGuarantee[];
  const certain = necessary.reduce((sum, each) => sum + direct.count(each, true), 0);
  const unknownReason = ambiguous > 0 ? ambiguityReason(ambiguous) : undefined;
  const shown = necessary.flatMap((each) => direct.of(each, true));
  if (certain > 0)
    return guaranteeVerdict('PRAM', base, { reads, certain, inferred: 0, shown, unknownReason });
  return withinBudget(
    (): Verdict => {
      const found = pramViolation(base, budget);
      const anomalies = found ? [found] : [];
      return verdictFrom('PRAM', {
        anomalies,
        reason: unknownReason,
        extents: extentOfExamples(anomalies, base.txns.length, 'operations'),
      });
    },
    (reached) =>
      verdictFrom('PRAM', {
        reason: whyUnknown({ ...reached, proven: 'no violation of the first three guarantees' }),
      }),
  );
}
