import type { Anomaly, CheckContext, Checker, Extent, Verdict } from '../../checker.ts';
import { extent } from '../../extent.ts';
import { histogram, quantiles } from '../../histogram.ts';
import type { History } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { withElementStates } from '../../linearizable/possible-states.ts';
import { rowsByKey } from '../../history/table.ts';
import { canonical } from '../../history/values.ts';
import { duration, keyPhrase } from '../../phrases.ts';
import { judgeFinalReads, countElements, deliveryTimes } from './acknowledged.ts';
import { Comparison, elementsOf, updateValue } from './contents.ts';
import { unexplainedRead } from './earlier-reads.ts';
import { readableNodes, replicaOf, replicasOf, withReadsFrom, type Replicas } from './replicas.ts';
import { verdictFrom, anomaly, Examples, examplesOf } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { ADD, isMissing, UPDATE, WITHOUT_RESULT } from '../../forms.ts';
import { CAS_REGISTER } from '../../linearizable/models/register.ts';

const DELETE = { ...UPDATE, input: { matches: isMissing, description: 'a delete without a value' } };

export interface ConvergenceOptions {
  /**
   * How long the nodes may take to converge after the last update and the last fault, in ms. Reads that begin sooner
   * can show that the nodes have converged, but cannot prove a violation. The default is 0, which means that the last
   * reads after the last update must agree.
   */
  readonly withinMs?: number;
}

/**
 * Checks that all nodes converge to the same state after the last update, and that this state includes every
 * acknowledged update.
 *
 * ```
 * add 1 on n1   |───|
 * add 2 on n2   |───|                                         converged between here …
 * n1                   |─ [1] ─|       |─ [1,2] ─|            … and the end of this read
 * n2                   |─ [1,2] ─|     |─ [1,2] ─|
 * n3                                   |─ [2] ─|              diverged: the last read of n3 differs
 * ```
 *
 * The kind of each object is inferred from its operations:
 *
 * - A register has `write`, `cas` and `delete`, and holds null initially and after a delete. It must end with a value
 *   that was written, and that was not overwritten or deleted by an update that had seen it (see
 *   {@link findOverwriting}).
 * - A set has `add`, `broadcast` and `remove`, and its reads return arrays. The rule for registers applies to the
 *   presence of each element.
 * - A list has `append`. It follows the rule for sets, and must also preserve the order in which any one node
 *   acknowledged appends.
 * - A counter has `add`, and its reads return numbers. Its final sum must include every acknowledged addition.
 *
 * Earlier reads may be stale, but must not return a value that was never written. An update with an unknown outcome may
 * take effect at any time, even between two reads. The running time is almost linear in the size of the results.
 */
export function convergence({ withinMs = 0 }: ConvergenceOptions = {}): Checker {
  if (!(withinMs >= 0))
    throw new RangeError(`withinMs must be a non-negative number of milliseconds, not ${withinMs}`);
  return defineChecker({
    name: 'convergence',
    operations: {
      ...CAS_REGISTER,
      delete: DELETE,
      append: ADD,
      add: ADD,
      remove: UPDATE,
      broadcast: { ...ADD, ...WITHOUT_RESULT, isUpdate: false },
    },
    excusable: 'same key',
    bytesPerOperation: 100,
    check: (history, context) => check(history, withinMs, context),
  });
}

const EFFECTS_ON_KEYS = {
  resurrected: 'ended with data that had been deleted',
  duplicated: 'ended with a duplicated element',
  reordered: 'ended with elements in the wrong order',
  'impossible sum': 'ended with an impossible sum',
  lost: 'ended without an acknowledged write',
  unexpected: 'ended with a value that had never been written',
};

function check(history: History, withinMs: number, context: CheckContext): Verdict {
  const { all: nodes, required } = readableNodes(history, context.healedAt ?? -Infinity);
  const counts = { nodes: nodes.size, keys: 0, 'keys diverged': 0, 'reads after the last update': 0 };
  const time = { least: 0, most: 0 };
  const totals = { acknowledged: 0, missing: 0, found: 0, reads: 0, differing: 0 };
  const anomalies: Anomaly[] = [];
  const kinds = new Map<string, number>();
  const examples = new Examples(history.length);
  const report = (found: Anomaly): void => {
    kinds.set(found.kind, (kinds.get(found.kind) ?? 0) + 1);
    if (examples.admits(found.kind, found.operations)) anomalies.push(found);
  };
  const keysWith = new Map<string, number>();
  const unread: string[] = [];
  const unexplained: Anomaly[] = [];
  let mixed: string | undefined;
  const unseen: Extent[] = [];
  const delivery: number[] = [];
  for (const { key, rows } of rowsByKey(history)) {
    const name = key < 0 ? '' : ` (key ${history.keys[key]})`;
    const all = replicasOf(history, rows, context.healedAt ?? -Infinity);
    if (all === 'mixed')
      mixed ??= `one object${name} is both written or deleted, and added to or removed from; use each key for only one kind of operation`;
    if (typeof all !== 'object') continue;
    const comparison = new Comparison(history, all);
    const { replicas, pairs, finalReads } = judgeKey(history, all, comparison, withinMs, context);
    // Skip a key whose updates all failed, unless the final reads show that one of them took effect anyway.
    if (all.updates.length === 0 && finalReads.anomalies.length === 0) continue;
    counts.keys++;
    counts['reads after the last update'] += replicas.reads.length;
    const lacking = [...required].filter((node) => !replicas.finalReads.has(node));
    if (lacking.length === 0 && replicas.finalReads.size === 0) lacking.push('any node');
    for (const node of lacking) unread.push(`${node}${name}`);
    if (pairs.length > 0) {
      counts['keys diverged']++;
      totals.differing += pairs.length;
    }
    totals.reads += replicas.finalReads.size;
    const { acknowledged, missing, found } = countElements(history, replicas);
    totals.acknowledged += acknowledged;
    totals.missing += missing;
    totals.found += found;
    for (const ms of deliveryTimes(history, rows)) delivery.push(ms);
    for (const [row, other] of pairs) report(divergence(history, replicas, row, other));
    for (const found of finalReads.anomalies) report(found);
    for (const kind of new Set(finalReads.anomalies.map((found) => found.kind)))
      if (replicas.kind === 'register' || (kind !== 'lost' && kind !== 'unexpected'))
        keysWith.set(kind, (keysWith.get(kind) ?? 0) + 1);
    if (finalReads.unseen) unseen.push(finalReads.unseen);
    const earlier = anomalies.length === 0 ? unexplainedRead(history, rows, all) : undefined;
    if (earlier) unexplained.push(earlier);

    if (pairs.length > 0) continue;
    const { least, most } = timeToConverge(history, replicas, comparison);
    time.least = Math.max(time.least, least);
    time.most = Math.max(time.most, most);
  }
  // A wrong final state is more serious, so anomalies in earlier reads are reported only if the final state is correct.
  if (anomalies.length > 0) unexplained.length = 0;
  const ms = (nanoseconds: number): number => Math.round(nanoseconds / 1e5) / 10;
  return verdictFrom('convergence', {
    anomalies: [...anomalies, ...examplesOf(unexplained)],
    reason: mixed ?? missingEvidence(counts, unread, context.nodes?.length === 1),
    isSuspicious: unread.length > 0,
    disproves: ['linearizable', 'convergence'],
    unseen: unseen.length > 0 ? sumOf(unseen) : undefined,
    extents: [
      ...extent(
        totals.missing,
        totals.acknowledged,
        'acknowledged writes',
        'did not reach every node',
        'lost',
        'diverged',
      ),
      ...extent(totals.differing, totals.reads, 'final reads', 'differed from other nodes', 'diverged'),
      ...extent(
        totals.found > 0 ? (kinds.get('unexpected') ?? 0) : 0,
        totals.found,
        'elements in final reads',
        'had never been added',
        'unexpected',
      ),
      ...Object.entries(EFFECTS_ON_KEYS).flatMap(([kind, effect]) =>
        extent(keysWith.get(kind) ?? 0, counts.keys, 'keys', effect, kind),
      ),
      ...extent(
        unexplained.length,
        counts.keys,
        'keys',
        'showed a value that had not been written',
        'unexpected',
      ),
    ].map((one) => ({ ...one, comparesNodes: true })),
    facts: {
      ...counts,
      ...Object.fromEntries(kinds),
      'nodes not read in the end': unread.length,
      ...(counts.keys > counts['keys diverged'] &&
        Number.isFinite(time.most) && {
          'ms to converge, at least': ms(time.least),
          'ms to converge, at most': ms(time.most),
        }),
      ...(delivery.length > 0 && quantiles('ms until in every read', Float64Array.from(delivery))),
    },
    ...(delivery.length > 0 && {
      histograms: [histogram('messages by time until every read returned them', 'ms', delivery)],
    }),
  });
}

/**
 * Checks the final reads of one key. If they contradict each other or the updates, the nodes may simply not have
 * converged yet. The key is then checked again, without the reads that began too soon.
 */
function judgeKey(
  history: History,
  all: Replicas,
  comparison: Comparison,
  withinMs: number,
  context: CheckContext,
) {
  const judge = (replicas: Replicas) => ({
    replicas,
    pairs: divergentReads(replicas, comparison),
    finalReads: judgeFinalReads(history, replicas, context),
  });
  const judged = judge(all);
  if (judged.pairs.length === 0 && judged.finalReads.anomalies.length === 0) return judged;
  const late = withReadsFrom(
    history,
    all,
    Math.max(all.quietSince, context.healedAt ?? -Infinity) + withinMs * 1e6,
  );
  return late === all ? judged : judge(late);
}

/**
 * Adds up several measurements of a violation's extent, such as "3 of 10 writes were lost". They must all count the
 * same thing.
 */
const sumOf = (extents: readonly Extent[]): Extent =>
  extents.reduce((sum, { affected, total }) => ({
    ...sum,
    affected: sum.affected + affected,
    total: sum.total + total,
  }));

function missingEvidence(
  counts: { readonly nodes: number; readonly keys: number },
  unread: readonly string[],
  isSingleNode: boolean,
): string | undefined {
  if (counts.keys === 0)
    return 'there were no updates, so nothing had to converge; add updates to the workload';
  if (counts.nodes < 2 && !isSingleNode)
    return 'all operations went to one node, so there is nothing to compare; use several nodes, and as many clients';
  const [first, ...others] = unread;
  if (first === undefined) return undefined;
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  return `there is no final read from ${first}${more}, or it came too soon after the last update; at the end of the test, read every key from every node`;
}

/**
 * Finds the final reads that differ from another node's final read. Where possible, each is paired with a read from the
 * largest group of nodes that agree.
 */
function divergentReads({ finalReads }: Replicas, comparison: Comparison): [row: number, other: number][] {
  const rows = [...finalReads.values()];
  const groups = Map.groupBy(rows, (row) => comparison.certainId(row));
  const byAgreement = [...groups.values()].toSorted((a, b) => b.length - a.length).flat();
  const reported = new Set<number>();
  const found: [number, number][] = [];
  for (const row of byAgreement.toReversed()) {
    const other = byAgreement.find(
      (candidate) => candidate !== row && !reported.has(candidate) && comparison.differ(row, candidate),
    );
    if (other === undefined) continue;
    reported.add(row);
    found.push([row, other]);
  }
  return found;
}

/**
 * Returns a lower and an upper bound on how long the nodes took to converge after the last update, in ns. The lower
 * bound is the start of the last read that differed from the final state. The upper bound is reached once every node
 * has returned the final state and never returns another.
 */
function timeToConverge(
  history: History,
  { reads, finalReads, quietSince }: Replicas,
  comparison: Comparison,
): { readonly least: number; readonly most: number } {
  const [first] = finalReads.values();
  if (first === undefined) return { least: 0, most: 0 };
  const end = comparison.certainId(first);
  let least = quietSince;
  const agreed = new Map<string, number>();
  for (const row of reads) {
    const node = replicaOf(history, row);
    if (comparison.certainId(row) !== end) {
      agreed.delete(node);
      least = Math.max(least, history.callTime[row]);
    } else if (!agreed.has(node)) agreed.set(node, history.returnTime[row]);
  }
  const most = Math.max(least, ...agreed.values());
  return { least: least - quietSince, most: most - quietSince };
}

/**
 * The maximum number of updates that an anomaly shows to explain where a value came from. Many updates can produce the
 * same value if there are deletes or repeated writes.
 */
const MOST_SOURCES = 6;

function divergence(history: History, replicas: Replicas, row: number, other: number): Anomaly {
  const { kind, lastUpdate, updates, quietSince } = replicas;
  const [a, b] = [history.operation(row), history.operation(other)];
  const [node, otherNode] = [replicaOf(history, row), replicaOf(history, other)];
  const differs = kind === 'set' || kind === 'list' ? missingElement(history, row, other) : undefined;
  const values = differs ? [differs.element] : [a, b].map(({ output }) => canonical(output ?? null));
  const sources =
    kind === 'counter'
      ? []
      : updates
          .filter((update) => values.includes(canonical(updateValue(history, update))))
          .slice(-MOST_SOURCES);
  const elapsed = Math.min(a.callTime, b.callTime) - quietSince;
  const when = Number.isFinite(elapsed) ? `, ${duration(elapsed)} after the last update` : '';
  const what = differs
    ? `${differs.from === row ? otherNode : node} was missing ${differs.element}${keyPhrase(a, 'in')}, which ${differs.from === row ? node : otherNode} had`
    : `${node} had ${truncated(a.output)}${keyPhrase(a, 'in')}, but ${otherNode} had ${truncated(b.output)}`;
  const found = anomaly(
    'diverged',
    [a, b, ...[lastUpdate, ...sources].map((update) => history.operation(update))],
    `In the end${when}, ${what}.`,
  );
  if (!differs) return found;
  return {
    impossible: differs.from === row ? other : row,
    ...withElementStates(found, history, differs.element),
  };
}

/** Finds an element that only one of two reads returned, and says which read returned it. */
function missingElement(
  history: History,
  a: number,
  b: number,
): { readonly element: string; readonly from: number } | undefined {
  for (const [from, other] of [
    [a, b],
    [b, a],
  ] as const) {
    const there = new Set(elementsOf(history, other));
    const element = elementsOf(history, from).find((candidate) => !there.has(candidate));
    if (element !== undefined) return { element, from };
  }
  return undefined;
}

function truncated(value: unknown): string {
  if (isMissing(value)) return 'no value';
  const text = print(value);
  return text.length > 60 ? `${text.slice(0, 59)}…` : text;
}
