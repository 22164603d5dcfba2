import { NODE_REPORTS } from '../../record/node-reports-check.ts';
import type { Recorder } from '../../record/recorder.ts';
import { statusRecords, type StatusLog } from '../../record/status-log.ts';
import type { Node } from '../../runtime.ts';
import type { Level, NodeReport } from '../../system.ts';
import { collectBatches, type BatchCollection } from './collect-batches.ts';
import type { Readiness } from '../start/ready.ts';
import { messageOf } from '../timeout.ts';
import { asQuote, explained, phrase, type Explained } from 'knossos-js/results';
import { truncate } from '../../support/truncate.ts';
import { masked } from '../../support/secrets.ts';

/** At most this many contradictions of each kind are recorded. More would add no information. */
const MAX_PER_KIND = 3;
const MAX_ERROR_LENGTH = 2000;
/**
 * The maximum number of positions in the replicated log for which the applied entry is remembered. A restarted node
 * reapplies only the entries since its last snapshot, so older positions are not needed.
 */
const MAX_POSITIONS = 100_000;

/** An inconsistency in the nodes' own reports that cannot occur in a correct system. */
export interface Contradiction extends Explained {
  readonly kind:
    | 'different entries'
    | 'two decisions'
    | 'went back'
    | 'two leaders'
    | 'broken rule'
    | 'node error';
  readonly nodes: readonly string[];
  readonly details?: string;
}

/**
 * Compares what the nodes of a cluster report about themselves, in order to find contradictions. Takes O(1) time and
 * memory per report.
 */
export class NodeReports {
  readonly #applied = new Map<
    number | string,
    { readonly entry: string; readonly node: string; readonly number: number }
  >();
  #positions = 0;
  readonly #latest = new Map<string, { readonly position: number | string; readonly number: number }>();
  readonly #decided = new Map<string, { readonly value: string; readonly node: string }>();
  /**
   * Some quantities, such as a node's term, must never decrease. This map holds the highest value reported so far for
   * each of them, keyed by the node's name and the quantity's name.
   */
  readonly #reached = new Map<string, Level>();
  readonly #leaders = new Map<number, string>();
  readonly #broken = new Set<string>();
  readonly #errors = new Set<string>();

  /** The number of different log positions that the nodes have applied. */
  get positions(): number {
    return this.#positions;
  }

  /**
   * Returns the position that a node applied last. `number` is the value that {@link positions} reached when the first
   * node applied it.
   */
  latestOf(node: string): { readonly position: number | string; readonly number: number } | undefined {
    return this.#latest.get(node);
  }

  /** Adds a node's report. If it contradicts an earlier report, returns the contradiction. */
  add(node: string, report: NodeReport): Contradiction | undefined {
    if ('applied' in report) return this.#onApplied(node, report.position, report.applied);
    if ('decided' in report) return this.#onDecided(node, report.decided, report.value);
    if ('reached' in report) return this.#onReached(node, report.reached, report.value);
    if ('leaderOf' in report) return this.#onLeader(node, report.leaderOf);
    if ('broken' in report) return this.#onBroken(node, report.broken);
    const [first = ''] = report.error.split('\n');
    if (this.#errors.has(first)) return undefined;
    this.#errors.add(first);
    return {
      kind: 'node error',
      ...explained(phrase`${node} threw an error: ${asQuote(first)}`),
      nodes: [node],
      details: truncate(masked(report.error), MAX_ERROR_LENGTH),
    };
  }

  /**
   * Discards some of a node's reports, because the node has been replaced by a member with no data. This covers its
   * `reached` reports, and each `decided` value that it was the first node to report. Takes time linear in the number
   * of stored values.
   */
  forget(node: string): void {
    for (const key of this.#reached.keys()) if (key.startsWith(`${node} `)) this.#reached.delete(key);
    for (const [subject, first] of this.#decided) if (first.node === node) this.#decided.delete(subject);
  }

  #onApplied(node: string, position: number | string, entry: string): Contradiction | undefined {
    const first = this.#applied.get(position);
    const number = first?.number ?? ++this.#positions;
    if (first === undefined) remember(this.#applied, position, { entry, node, number });
    this.#latest.set(node, { position, number });
    if (first === undefined || first.entry === entry) return undefined;
    const where = asQuote(String(position));
    const explanation =
      first.node === node
        ? phrase`${node} applied ${asQuote(first.entry)} at position ${where}, and later ${asQuote(entry)}`
        : phrase`${first.node} applied ${asQuote(first.entry)} at position ${where}, and ${node} applied ${asQuote(entry)} there`;
    return { kind: 'different entries', ...explained(explanation), nodes: [...new Set([first.node, node])] };
  }

  #onDecided(node: string, subject: string, value: string): Contradiction | undefined {
    const first = this.#decided.get(subject);
    if (first === undefined) remember(this.#decided, subject, { value, node });
    if (first === undefined || first.value === value) return undefined;
    const explanation =
      first.node === node
        ? phrase`${node} reported ${asQuote(first.value)} as ${asQuote(subject)}, and later ${asQuote(value)}`
        : phrase`${first.node} reported ${asQuote(first.value)} as ${asQuote(subject)}, and ${node} reported ${asQuote(value)}`;
    return { kind: 'two decisions', ...explained(explanation), nodes: [...new Set([first.node, node])] };
  }

  #onReached(node: string, subject: string, value: Level): Contradiction | undefined {
    const key = `${node} ${subject}`;
    const before = this.#reached.get(key);
    if (before === undefined || compare(before, value) <= 0) {
      remember(this.#reached, key, value);
      return undefined;
    }
    const explanation = phrase`${node} told other nodes that its ${asQuote(subject)} was ${JSON.stringify(before)}, but later it was ${JSON.stringify(value)}`;
    return { kind: 'went back', ...explained(explanation), nodes: [node] };
  }

  #onBroken(node: string, rule: string): Contradiction | undefined {
    if (this.#broken.size >= MAX_PER_KIND || this.#broken.has(rule)) return undefined;
    this.#broken.add(rule);
    return { kind: 'broken rule', ...explained(phrase`${node} ${asQuote(rule)}`), nodes: [node] };
  }

  #onLeader(node: string, term: number): Contradiction | undefined {
    const first = this.#leaders.get(term);
    if (first === undefined) this.#leaders.set(term, node);
    if (first === undefined || first === node) return undefined;
    return {
      kind: 'two leaders',
      explanation: `${first} and ${node} were both leader in term ${term}`,
      nodes: [first, node],
    };
  }
}

/**
 * Adds an entry to a map of limited size. When the map is full, the oldest tenth is deleted in one go, because finding
 * the first key has to skip over all previously deleted entries.
 */
function remember<K, V>(map: Map<K, V>, key: K, value: V): void {
  if (map.size >= MAX_POSITIONS && !map.has(key))
    for (const old of map.keys().take(MAX_POSITIONS / 10)) map.delete(old);
  map.set(key, value);
}

/**
 * Compares two values of `reached` reports, each a number or an array, and returns a negative number if `a` is lower
 * than `b`. Arrays are compared lexicographically, and a missing element is lower than any other.
 */
function compare(a: Level, b: Level): number {
  const [left, right] = [typeof a === 'number' ? [a] : a, typeof b === 'number' ? [b] : b];
  for (let i = 0; i < Math.max(left.length, right.length); i++) {
    const [one, other] = [left[i], right[i]];
    if (one === other) continue;
    if (one === undefined || other === undefined) return one === undefined ? -1 : 1;
    return one < other ? -1 : 1;
  }
  return 0;
}

/**
 * Returns a function that takes a contradiction and its time in nanoseconds, and records it as a violation of the given
 * check. Only the first few contradictions of each kind are recorded.
 */
export function contradictionRecorder(
  recorder: Recorder,
  check: string,
): (contradiction: Contradiction, since: number) => void {
  const counts = new Map<string, number>();
  return ({ kind, explanation, explanationParts: parts = [explanation], nodes, details }, since) => {
    const count = (counts.get(kind) ?? 0) + 1;
    counts.set(kind, count);
    if (count > MAX_PER_KIND) return;
    recorder.annotate('violation', explanation, {
      nodes,
      details: { check, kind, since: Math.round(since), parts, details },
    });
  };
}

export interface ReportCollection extends Readiness, Pick<BatchCollection<unknown>, 'untilNeeded'> {
  readonly nodes: readonly Node[];
  readonly recorder: Recorder;
  readonly statusLog?: StatusLog | undefined;
  readonly log: (line: Readonly<Record<string, unknown>>) => void;
}

/** Collects the nodes' reports until the signal is aborted, and records any contradictions as violations. */
export async function collectReports(
  collection: ReportCollection,
  signal: AbortSignal,
  reports: NodeReports,
): Promise<void> {
  const { system, recorder, log, time } = collection;
  const ask = system.reports?.bind(system);
  if (ask === undefined) return;
  const record = contradictionRecorder(recorder, NODE_REPORTS);
  // A system with a message trace reports its states there.
  const statusLog = system.messages ? undefined : collection.statusLog;
  await collectBatches(
    {
      ...collection,
      ask,
      onBatch: ({ name }, { events, at = 0 }) => {
        try {
          const now = time.now();
          const timeOf = (event: (typeof events)[number]): number => {
            const ageNs = at - (event.at ?? at);
            // Clamp the time, because the node's clock may have been skewed or set back.
            return Math.max(0, now - (ageNs > 0 ? ageNs : 0));
          };
          for (const event of events) {
            const contradiction = reports.add(name, event);
            if (contradiction !== undefined) record(contradiction, timeOf(event));
          }
          statusLog?.(statusRecords(events.map((report) => ({ node: name, time: timeOf(report), report }))));
        } catch (error) {
          // Either the reports are malformed, or the history can no longer be written. Logging the error is enough,
          // because an unwritable history ends the load anyway.
          log({ node: name, message: 'its reports could not be used', error: messageOf(error) });
        }
      },
    },
    signal,
  );
}
