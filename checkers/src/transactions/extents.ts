import type { Anomaly, CheckContext, Extent, Verdict } from '../checker.ts';
import { atLeast, extent, passive, withExampleOfLoss } from '../extent.ts';
import { UNKNOWN_CALL_TIME } from '../history/format/missing-calls.ts';
import type { History, HistoryEvent } from '../history.ts';
import { regularRegister } from '../registers/regular/regular.ts';
import { setFull } from '../invariants/set-full/set-full.ts';
import { tabulate } from '../history/tabulate.ts';
import type { Transactions } from './columns.ts';
import type { Findings } from './findings.ts';
import { stepsOf, type Contents } from './from-history.ts';
import { implies, requirementOf, weakestForbidding, type Level } from './levels.ts';
import { phrase, asTransaction, explained } from '../phrase.ts';
import { keyInSentence, printed } from '../phrases.ts';

/** The estimated memory needed to expand the steps of one transaction into separate events, in bytes. */
const BYTES_PER_TRANSACTION = 2000;

/**
 * For each kind of anomaly, a phrase that says what the affected transactions did. The most serious kinds come first.
 */
const EFFECTS: Readonly<Record<string, string>> = {
  'thin-air read': 'read data that was never written',
  'future read': 'read data that had not been written yet',
  G1a: 'read data from failed transactions',
  'dirty update': 'built on data from failed transactions',
  'incompatible order': 'read a list in an order that contradicts other reads',
  'duplicate elements': 'read an element twice',
  'lost update': 'changed data without seeing a concurrent change to it',
  G1b: 'read another transaction’s intermediate state',
  internal: 'contradicted themselves',
};

/**
 * Counts how many transactions are affected by anomalies, considering only the anomalies that the isolation level
 * forbids. `disjoint` is the number of forbidden cycles, counted so that no two of them share a transaction.
 */
export function extentsOfTransactions(
  { length }: Transactions,
  { affected, found }: Findings,
  level: Level,
  disjoint: number = 0,
): Extent[] {
  const forbidden = new Set(
    found.flatMap(({ kind, class: each }) =>
      implies(level, weakestForbidding({ family: 'data', class: each })) ? kind : [],
    ),
  );
  return [
    ...Object.entries(EFFECTS).flatMap(([kind, effect]) =>
      forbidden.has(kind) ? extent(affected.get(kind)?.size ?? 0, length, 'transactions', effect, kind) : [],
    ),
    ...atLeast(extent(disjoint, length, 'transactions', passive('inconsistent with other transactions'))),
  ];
}

/**
 * Adds counts of lost elements and stale reads to the front of a verdict's `extents`, which describe the extent of a
 * violation. Both are found by treating each step of a transaction as a separate operation. Nothing is added for
 * isolation levels that ignore real time, because they allow stale reads.
 */
export function withExtentsOfSteps<V extends Verdict>(
  verdict: V,
  history: History,
  contents: Contents,
  level: Level,
  context: CheckContext,
): V {
  if (verdict.valid !== false || requirementOf(level).family !== 'realtime') return verdict;
  const isTooLarge = BYTES_PER_TRANSACTION * history.length > context.memoryBytes;
  if (isTooLarge || history.callTime.includes(UNKNOWN_CALL_TIME)) return verdict;
  const checker = contents === 'lists' ? setFull() : regularRegister();
  const { steps, transactions } = stepsAsOperations(history);
  // Both checkers are synchronous, so the result is never a promise.
  const { extents = [], anomalies } = checker.check(steps, context) as Verdict;
  if (extents.length === 0) return verdict;
  const losses = anomalies.flatMap((found): Anomaly[] => {
    const { kind, operations } = found;
    const [append, read] = [operations[0], operations.at(-1) as number].map((id) => steps.operation(id));
    if (kind !== 'lost' || append.f !== 'append' || read.f !== 'read') return [];
    const [from, to] = [append, read].map(({ process }) => transactions[process]);
    const explanation = phrase`${asTransaction(from)} appended ${printed(append.input)} to ${keyInSentence(append.key)}, but ${asTransaction(to)}, the last to read that list, did not find it.`;
    return from === to ? [] : [{ ...found, operations: [from, to], ...explained(explanation) }];
  });
  return { ...verdict, extents: [...withExampleOfLoss(extents, losses), ...(verdict.extents ?? [])] };
}

/**
 * Turns each step of a transaction into a separate operation with the same call and return times as the transaction. To
 * find the original transaction of such an operation, use its process number as an index into `transactions`.
 */
function stepsAsOperations(history: History): {
  readonly steps: History;
  readonly transactions: readonly number[];
} {
  const events: Omit<HistoryEvent, 'index'>[] = [];
  const positions: number[] = [];
  const transactions: number[] = [];
  for (const { id, f, key, input, output, outcome, callTime, returnTime } of history)
    for (const [name, of, value] of stepsOf(f, key, input, output, outcome === 'ok') ?? []) {
      const isRead = name.startsWith('r');
      const process = transactions.push(id) - 1;
      const common = { process, f: isRead ? 'read' : name.startsWith('w') ? 'write' : 'append', key: of };
      const written = isRead ? {} : { value };
      events.push({ ...common, ...written, time: callTime, type: 'invoke' });
      positions.push(history.call[id]);
      if (!Number.isFinite(returnTime)) continue;
      events.push({ ...common, ...(isRead && { value }), time: returnTime, type: outcome });
      positions.push(history.return[id]);
    }
  const order = Array.from(positions.keys()).sort((a, b) => positions[a] - positions[b]);
  return { steps: tabulate(order.map((i, index) => ({ ...events[i], index }))).history, transactions };
}
