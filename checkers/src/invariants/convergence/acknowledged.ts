import type { History } from '../../history.ts';
import { canonical } from '../../history/values.ts';
import { elementsOf, updateValue, isRemoval } from './contents.ts';
import type { Anomaly, CheckContext, Verdict } from '../../checker.ts';
import { counterBounds } from '../counter-bounds/counter-bounds.ts';
import { print } from '../../linearizable/models/print.ts';
import { withElementStates } from '../../linearizable/possible-states.ts';
import { regularRegister } from '../../registers/regular/regular.ts';
import { select } from '../../history/table.ts';
import { atTime, joinNames, keyPhrase, subject } from '../../phrases.ts';
import { withOriginalIds } from '../../restrict-to.ts';
import { replicaOf, type Replicas } from './replicas.ts';
import { anomaly, EXPLAINED_PER_KIND } from '../../verdict-from.ts';

/** Final reads that contradict acknowledged updates, by the rules of the object kind, and what they may lack unseen. */
export function judgeFinalReads(
  history: History,
  replicas: Replicas,
  context: CheckContext,
): Pick<Verdict, 'anomalies' | 'unseen'> {
  if (replicas.kind === 'set' || replicas.kind === 'list')
    return { anomalies: elementAnomalies(history, replicas) };
  const rows = Int32Array.from([...replicas.updates, ...replicas.finalReads.values()]).sort();
  const checker = replicas.kind === 'register' ? regularRegister() : counterBounds();
  const { anomalies, unseen } = withOriginalIds(
    checker.check(select(history, rows), context) as Verdict,
    rows,
  );
  return { anomalies, unseen };
}

/** The number of acknowledged elements of a set or list, of those that some node lacked in the end, and of all found. */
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
    else if (history.outcome[row] === 0) acknowledged.add(element);
  }
  const expected = acknowledged.difference(removed);
  const missing = new Set<string>();
  const found = new Set<string>();
  for (const row of finalReads.values()) {
    const elements = new Set(elementsOf(history, row));
    for (const element of expected.difference(elements)) missing.add(element);
    for (const element of elements) found.add(element);
  }
  return { acknowledged: expected.size, missing: missing.size, found: found.size };
}

/** Acknowledged elements that are missing on all nodes, and elements on some node that no client added. */
function elementAnomalies(history: History, { updates, finalReads, lastUpdate }: Replicas): Anomaly[] {
  const added = new Map<string, number>();
  const removed = new Set<string>();
  for (const row of updates) {
    const element = canonical(updateValue(history, row));
    if (isRemoval(history, row)) removed.add(element);
    else if (!added.has(element) || history.outcome[added.get(element) as number] !== 0)
      added.set(element, row);
  }
  const found = new Map<string, number>();
  for (const row of finalReads.values())
    for (const element of elementsOf(history, row)) if (!found.has(element)) found.set(element, row);
  const reads = [...finalReads.values()].map((row) => history.operation(row));
  const nodes = joinNames([...finalReads.keys()]);
  const anomalies: Anomaly[] = [];
  for (const [element, row] of added) {
    if (history.outcome[row] !== 0 || removed.has(element) || found.has(element) || reads.length === 0)
      continue;
    const update = history.operation(row);
    const what = `${subject(update)}’s ${update.f} of ${print(update.input)}${keyPhrase(update, 'on')} was acknowledged${atTime(update.returnTime)}`;
    const lost = anomaly('lost', [update, ...reads], `${what}; in the end ${nodes} did not have it.`);
    anomalies.push(anomalies.length < EXPLAINED_PER_KIND ? withElementStates(lost, history, element) : lost);
  }
  for (const [element, row] of found) {
    if (added.has(element)) continue;
    const what = `In the end ${replicaOf(history, row)} had ${element}, which no client had added`;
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

/** More comparisons would take longer than a second. */
const MAX_COMPARISONS = 5e7;

/**
 * How long each acknowledged broadcast took to reach every node, in ms: the time from its acknowledgement until the last read
 * without it began, or 0 if there was none. The more reads, the more precise. Empty if there were no broadcasts, or so many that
 * `reads × broadcasts` comparisons would take too long.
 */
export function deliveryTimes(history: History, rows: Iterable<number>): readonly number[] {
  const sent: { readonly element: string; readonly acknowledged: number }[] = [];
  const reads: number[] = [];
  for (const row of rows) {
    if (history.outcome[row] !== 0) continue;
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
