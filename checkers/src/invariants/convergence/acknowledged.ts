import type { History } from '../../history.ts';
import { canonical } from '../../history/values.ts';
import { addsInteger, elementsOf, updateValue, isRemoval, valueOf } from './contents.ts';
import type { Anomaly, CheckContext, Verdict } from '../../checker.ts';
import { OK } from '../../history/outcome-codes.ts';
import { counterBounds } from '../counter-bounds/counter-bounds.ts';
import { amountOf } from '../../linearizable/models/counter.ts';
import { print } from '../../linearizable/models/print.ts';
import { withElementStates } from '../../linearizable/possible-states.ts';
import { findOverwriting } from './overwritten.ts';
import { overwritten, registerAnomalies } from './registers.ts';
import { select } from '../../history/table.ts';
import { atTime, joinNames, keyPhrase, subject } from '../../phrases.ts';
import { withOriginalIds } from '../../restrict-to.ts';
import { replicaOf, type Replicas } from './replicas.ts';
import { anomaly, EXPLAINED_PER_KIND } from '../../verdict-from.ts';

/**
 * Checks each node's final read against the acknowledged updates, using the rules for the type of object (register,
 * set, list or counter). It also reports how much data could have been lost without being detected.
 */
export function judgeFinalReads(
  history: History,
  replicas: Replicas,
  context: CheckContext,
): Pick<Verdict, 'anomalies' | 'unseen'> {
  if (replicas.kind === 'set') return { anomalies: elementAnomalies(history, replicas) };
  if (replicas.kind === 'list') {
    const anomalies = [...elementAnomalies(history, replicas), ...duplicates(history, replicas)];
    return { anomalies: anomalies.length > 0 ? anomalies : reorderedAppends(history, replicas) };
  }
  if (replicas.kind === 'register') return { anomalies: registerAnomalies(history, replicas) };
  const rows = Int32Array.from([...replicas.updates, ...replicas.finalReads.values()]).sort();
  const { anomalies, unseen } = withOriginalIds(
    counterBounds().check(select(history, rows), context) as Verdict,
    rows,
  );
  return { anomalies: anomalies.length > 0 ? anomalies : impossibleSums(history, replicas), unseen };
}

/**
 * Returns three counts for a set or list: how many elements were acknowledged, how many of those were missing from some
 * node at the end, and how many distinct elements the final reads returned.
 */
export function countElements(
  history: History,
  { kind, updates, finalReads }: Replicas,
): { readonly acknowledged: number; readonly missing: number; readonly found: number } {
  if (kind !== 'set' && kind !== 'list') return { acknowledged: 0, missing: 0, found: 0 };
  const removed = new Set<string>();
  const acknowledged = new Set<string>();
  for (const row of updates) {
    const element = canonical(updateValue(history, row));
    if (isRemoval(history, row)) removed.add(element);
    else if (history.outcome[row] === OK) acknowledged.add(element);
  }
  const expected = [...acknowledged].filter((element) => !removed.has(element));
  const missing = new Set<string>();
  const found = new Set<string>();
  for (const row of finalReads.values()) {
    const elements = new Set(elementsOf(history, row));
    for (const element of expected) if (!elements.has(element)) missing.add(element);
    for (const element of elements) found.add(element);
  }
  return { acknowledged: expected.length, missing: missing.size, found: found.size };
}

/**
 * Finds three kinds of anomaly in a set or list:
 *
 * - acknowledged elements that are missing from every node;
 * - elements that some read, final or not, returned although no client added them;
 * - elements that are still present, although they were removed by an update that had seen them.
 */
function elementAnomalies(history: History, replicas: Replicas): Anomaly[] {
  const { updates, allReads, finalReads, lastUpdate } = replicas;
  const updatesOf = Map.groupBy(updates, (row) => canonical(updateValue(history, row)));
  const found = readsByElement(history, finalReads.values());
  const vanished = readsByElement(history, allReads, (each) => !updatesOf.has(each) && !found.has(each));
  const anomalies = Array.from(vanished, ([element, [row]]): Anomaly => {
    const read = history.operation(row);
    const what = `${replicaOf(history, row)} returned ${element}${keyPhrase(read, 'in')}${atTime(read.returnTime)}`;
    return anomaly(
      'unexpected',
      [history.operation(lastUpdate), read],
      `${what}, which no client had added.`,
    );
  });
  if (finalReads.size === 0) return anomalies;
  const reads = [...finalReads.values()].map((row) => history.operation(row));
  const nodes = joinNames([...finalReads.keys()]);
  const isAcknowledged = (row: number): boolean => history.outcome[row] === OK;
  const report = (one: Anomaly, element: string): void =>
    void anomalies.push(
      anomalies.length < EXPLAINED_PER_KIND ? withElementStates(one, history, element) : one,
    );
  let readers: ReadonlyMap<string, readonly number[]> | undefined;
  for (const [element, rows] of updatesOf) {
    const removals = rows.filter((row) => isRemoval(history, row));
    const additions = rows.filter((row) => !isRemoval(history, row));
    const having = found.get(element);
    if (having === undefined) {
      const others = additions.filter(isAcknowledged);
      const lost = findOverwriting(history, { writes: removals, reads: [], others, isInitial: true });
      if (!lost) continue;
      const update = history.operation(lost.by);
      const what = `${subject(update)}’s ${update.f} of ${print(update.input)}${keyPhrase(update, 'on')} was acknowledged${atTime(update.returnTime)}`;
      const operations = [...lost.seen.map((row) => history.operation(row)), update, ...reads];
      report(anomaly('lost', operations, `${what}; in the end, ${nodes} did not have it.`), element);
    } else if (removals.some(isAcknowledged)) {
      readers ??= readsByElement(
        history,
        allReads,
        (each) => found.has(each) && (updatesOf.get(each)?.length ?? 0) > 1,
      );
      const removed = findOverwriting(history, {
        writes: additions,
        reads: readers.get(element) ?? [],
        others: removals.filter(isAcknowledged),
        isInitial: false,
      });
      if (!removed) continue;
      const last = having.map((row) => history.operation(row));
      const end = `In the end, ${joinNames(having.map((row) => replicaOf(history, row)))} had ${element}${keyPhrase(last[0], 'in')}`;
      report(overwritten(history, 'resurrected', removed, last, end), element);
    }
  }
  for (const [element, [row]] of found) {
    if (updatesOf.get(element)?.some((update) => !isRemoval(history, update))) continue;
    const what = `In the end, ${replicaOf(history, row)} had ${element}, which no client had added`;
    anomalies.push(
      anomaly(
        'unexpected',
        [lastUpdate, row].map((id) => history.operation(id)),
        `${what}.`,
      ),
    );
  }
  return anomalies;
}

/** Reports the first element that appears in a final list more often than it was appended. */
function duplicates(history: History, { updates, finalReads }: Replicas): Anomaly[] {
  const appends = Map.groupBy(updates, (row) => canonical(updateValue(history, row)));
  for (const row of finalReads.values())
    for (const [element, copies] of Map.groupBy(elementsOf(history, row), (each) => each)) {
      const rows = appends.get(element);
      if (!rows || rows.length >= copies.length) continue;
      const [read, ...others] = [row, ...rows].map((id) => history.operation(id));
      const what = `In the end, ${replicaOf(history, row)} had ${copies.length} copies of ${element}${keyPhrase(read, 'in')}`;
      return [
        anomaly('duplicated', [read, ...others], `${what}, although it was not appended that many times.`),
      ];
    }
  return [];
}

/**
 * Checks that a list keeps the order in which each node acknowledged its appends. It reports the first two elements
 * that a final read returned in the opposite order. Only elements that were appended exactly once are considered.
 */
function reorderedAppends(history: History, { updates, finalReads }: Replicas): Anomaly[] {
  const updatesOf = Map.groupBy(updates, (row) => canonical(updateValue(history, row)));
  for (const row of finalReads.values()) {
    /**
     * The loop below walks through the list. This maps each node to the append that was invoked last on that node,
     * considering only the elements visited so far.
     */
    const latest = new Map<string, number>();
    for (const element of elementsOf(history, row)) {
      const [append, ...others] = updatesOf.get(element) ?? [];
      if (append === undefined || others.length > 0 || history.outcome[append] !== OK) continue;
      const node = replicaOf(history, append);
      const ahead = latest.get(node);
      if (ahead === undefined || history.call[ahead] < history.call[append]) latest.set(node, append);
      else if (history.return[append] < history.call[ahead]) {
        const [read, first, second] = [row, append, ahead].map((id) => history.operation(id));
        const what = `In the end, ${replicaOf(history, row)} had ${print(second.input)} before ${print(first.input)}${keyPhrase(read, 'in')}`;
        const why = `the append of ${print(second.input)} at ${node} began after the append of ${print(first.input)} had been acknowledged there`;
        return [anomaly('reordered', [read, first, second], `${what}, although ${why}.`)];
      }
    }
  }
  return [];
}

/**
 * The checker enumerates a counter's possible sums only if at most this many additions have an unknown outcome, which
 * gives at most 2¹² sums. With more such additions, hardly any value could be ruled out.
 */
const MOST_UNKNOWN_ADDITIONS = 12;

/**
 * Reports the first final read of a counter that returned an impossible value. The value must be the sum of all
 * acknowledged additions plus some subset of the additions with an unknown outcome.
 */
function impossibleSums(history: History, { updates, finalReads }: Replicas): Anomaly[] {
  const amount = (row: number): number => amountOf('add', updateValue(history, row));
  const unknown = updates.filter((row) => history.outcome[row] !== OK);
  if (unknown.length === 0 || unknown.length > MOST_UNKNOWN_ADDITIONS) return [];
  if (!Number.isSafeInteger(updates.reduce((sum, row) => sum + Math.abs(amount(row)), 0))) return [];
  if (!updates.every((row) => addsInteger(history, row))) return [];
  const acknowledged = updates.reduce((sum, row) => sum + (history.outcome[row] === OK ? amount(row) : 0), 0);
  const sums = new Set([acknowledged]);
  for (const row of unknown) for (const sum of Array.from(sums)) sums.add(sum + amount(row));
  for (const row of finalReads.values()) {
    const value = valueOf(history, row) ?? 0;
    if (typeof value !== 'number' || sums.has(value)) continue;
    const [read, ...additions] = [row, ...updates].map((id) => history.operation(id));
    const what = `In the end, ${replicaOf(history, row)} had ${value}${keyPhrase(read, 'in')}`;
    const why =
      'no combination of the acknowledged additions and the additions with an unknown outcome gives that sum';
    return [{ ...anomaly('impossible sum', [read, ...additions], `${what}, but ${why}.`), impossible: row }];
  }
  return [];
}

/** Maps each element to the reads in `rows` that returned it. */
function readsByElement(
  history: History,
  rows: Iterable<number>,
  isWanted: (element: string) => boolean = () => true,
): ReadonlyMap<string, readonly number[]> {
  const reads = new Map<string, number[]>();
  for (const row of rows)
    for (const element of elementsOf(history, row)) {
      const earlier = reads.get(element);
      if (earlier === undefined && isWanted(element)) reads.set(element, [row]);
      else if (earlier && earlier.at(-1) !== row) earlier.push(row);
    }
  return reads;
}

/** The maximum number of comparisons between reads and broadcasts. Any more would take over a second. */
const MAX_COMPARISONS = 5e7;

/**
 * Measures how long each acknowledged broadcast took to reach every node, in ms. This is the time from its
 * acknowledgment to the start of the last read that missed it, or 0 if no read missed it, so more frequent reads give
 * more precise results. Returns an empty list if there were no broadcasts, or if `reads × broadcasts` comparisons would
 * take too long.
 */
export function deliveryTimes(history: History, rows: Iterable<number>): readonly number[] {
  const sent: { readonly element: string; readonly acknowledged: number }[] = [];
  const reads: number[] = [];
  for (const row of rows) {
    if (history.outcome[row] !== OK) continue;
    const name = history.names[history.f[row]];
    if (name === 'read') reads.push(row);
    if (name === 'broadcast')
      sent.push({
        element: canonical(updateValue(history, row)),
        acknowledged: history.returnTime[row],
      });
  }
  if (sent.length * reads.length > MAX_COMPARISONS) return [];
  sent.sort((a, b) => a.acknowledged - b.acknowledged);
  const times = sent.map(() => 0);
  for (const row of reads) {
    const began = history.callTime[row];
    const elements = new Set(elementsOf(history, row));
    for (const [i, { element, acknowledged }] of sent.entries()) {
      if (acknowledged > began) break;
      if (!elements.has(element)) times[i] = Math.max(times[i], (began - acknowledged) / 1e6);
    }
  }
  return times;
}
