import type { Anomaly, CheckContext, Checker, Verdict } from '../../checker.ts';
import { extentOfExamples } from '../../extent.ts';
import { extentsOfSessions } from '../sessions/sessions.ts';
import type { Transactions } from '../columns.ts';
import { transactionsOf } from '../from-history.ts';
import { asRegisters } from '../initial-writes.ts';
import { checkListAppend } from '../list-append.ts';
import { checkRwRegister } from '../rw-register.ts';
import { hasLists, outOfTime } from '../verdict.ts';
import { describeAll } from '../anomaly-phrases.ts';
import { joinNames } from '../../phrases.ts';
import { searchFrontiers } from './frontiers.ts';
import { shrink } from './shrink.ts';
import { defineChecker } from '../../supported-operations.ts';
import { whyUnknown } from '../../tools/budget.ts';

export interface SequentialOptions {
  /** The maximum number of frontiers to store. */
  readonly frontiersMax?: number;
}

/**
 * Checks reads, writes and compare-and-sets of registers for sequential consistency (Lamport, 1979): some
 * order of all operations that respects the order of each process explains every read. Unlike linearizability
 * it ignores real time, and it is not local: all keys must be checked together.
 *
 * NP-complete. If values are unique, it is equivalent to strong session serializability of one-step
 * transactions, which {@link checkRwRegister} decides, with an order or a counterexample. Undecided cases,
 * mostly with repeated values, are searched by frontiers; see {@link searchFrontiers}. If the limits are
 * reached the verdict is `unknown`, with the progress made.
 */
export function sequential(options: SequentialOptions = {}): Checker {
  return defineChecker({
    name: 'sequential',
    operations: 'sequential',
    isSafety: true,
    check: (history, context) => checkSequential(transactionsOf(history), options, context),
  });
}

export function checkSequential(
  recorded: Transactions,
  options: SequentialOptions = {},
  context?: CheckContext,
): Verdict & { readonly order?: readonly number[] } {
  const txns = asRegisters(recorded);
  const facts: Record<string, number | string> = {
    operations: txns.length,
    processes: txns.processes.length,
  };
  // With repeated values this rarely proves consistency, but it quickly finds reads of unwritten values and
  // certain cycles.
  const level = 'strong session serializable';
  const areLists = hasLists(recorded);
  const verdict = areLists
    ? checkListAppend(recorded, { level }, context)
    : checkRwRegister(recorded, { level, repeatedValues: false }, context);
  if (verdict.valid !== 'unknown') {
    const { extents } = verdict;
    return {
      checker: 'sequential',
      valid: verdict.valid,
      ...(verdict.valid === false && { disproves: ['sequential'] }),
      anomalies: verdict.valid ? [] : verdict.anomalies.map(withSequentialWording),
      ...(!verdict.valid && {
        extents: extents?.map((each) => ({ ...each, of: 'operations' })) ?? [],
        ...extentsOfSessions(recorded, context),
      }),
      facts: { ...facts, algorithm: 'version order' },
      ...(verdict.order && { order: verdict.order }),
    };
  }
  if (areLists) return { ...verdict, checker: 'sequential' };
  const limit =
    options.frontiersMax ?? Math.min(2_000_000, Math.floor((context?.memoryBytes ?? 512e6) / 400));
  const search = searchFrontiers(txns, limit, () => outOfTime(context));
  const searched = {
    ...facts,
    algorithm: 'frontiers: no version order was found',
    frontiers: search.explored,
  };
  if (search.found === true)
    return {
      checker: 'sequential',
      valid: true,
      anomalies: [],
      facts: searched,
      order: search.order.map((t) => txns.operation[t]),
    };
  if (search.found === false) {
    const minimal = shrink(
      txns,
      (part) => searchFrontiers(part, MINIMISING_FRONTIERS_MAX, () => outOfTime(context)).found === false,
      () => outOfTime(context),
    );
    const anomaly: Anomaly = {
      kind: 'not sequential',
      operations: minimal.map((t) => txns.operation[t]),
      explanation: `${minimal.length <= DESCRIBED_MAX ? `${describeAll(txns, minimal)}. ` : ''}In every interleaving of the processes, some read returns a different value.`,
      summary: `No single order of all operations explains the reads of ${clients(txns.processes)}.`,
    };
    return {
      checker: 'sequential',
      valid: false,
      disproves: ['sequential'],
      anomalies: [anomaly],
      extents: extentOfExamples([anomaly], txns.length, 'operations'),
      ...extentsOfSessions(recorded, context),
      facts: searched,
    };
  }
  return {
    checker: 'sequential',
    valid: 'unknown',
    reason: whyUnknown({
      limit: search.reason,
      after: `${search.explored} frontiers, the furthest with ${progressOf(txns.processes, search.furthest)}`,
      proven: search.furthest.some((index) => index > 0)
        ? 'up to this point one order explains every read'
        : undefined,
      advice: 'more time or memory, or a workload that writes every value once',
    }),
    anomalies: [],
    facts: searched,
  };
}

/** The maximum number of processes named in a sentence. */
const NAMED_MAX = 5;

function clients(all: readonly number[]): string {
  if (all.length === 1) return `client ${all[0]}`;
  return all.length > NAMED_MAX ? `${all.length} clients` : `clients ${joinNames(all)}`;
}

/** The number of operations that the most advanced processes had executed. */
function progressOf(processes: readonly number[], furthest: readonly number[]): string {
  const progress = processes
    .map((process, s) => ({ process, index: furthest[s] }))
    .toSorted((a, b) => b.index - a.index);
  const first = progress.slice(0, NAMED_MAX).map(({ process, index }) => `process ${process} at ${index}`);
  return joinNames([
    ...first,
    ...(progress.length > NAMED_MAX ? [`${progress.length - NAMED_MAX} others`] : []),
  ]);
}

/** The limit for checking a part while minimising a violation. */
const MINIMISING_FRONTIERS_MAX = 20_000;
/** Up to this number of operations are described one by one. */
const DESCRIBED_MAX = 12;

function withSequentialWording(anomaly: Anomaly): Anomaly {
  const reworded = (text: string): string =>
    text.replace('strong session serializable', 'sequentially consistent');
  return {
    ...anomaly,
    explanation: reworded(anomaly.explanation),
    ...(anomaly.summary !== undefined && { summary: reworded(anomaly.summary) }),
  };
}
