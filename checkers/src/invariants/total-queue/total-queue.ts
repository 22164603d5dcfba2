import type { Anomaly, Checker, Verdict } from '../../checker.ts';
import { extent, passive } from '../../extent.ts';
import type { History, Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { rowsByKey } from '../../history/table.ts';
import { timeApart, atTime, count, keyPhrase, clientName, subject, printed } from '../../phrases.ts';
import { queueContents, type Element } from './queue-contents.ts';
import { losses, type Losses, type Missing } from './losses.ts';
import { Examples, verdictFrom, anomaly } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { having, type Form } from '../../checker-description.ts';
import { ENQUEUE, isMissing, LIST, meansNothing, READ } from '../../forms.ts';
import { OK } from '../../history/outcome-codes.ts';
import { phrase, type Words } from '../../phrase.ts';

export interface TotalQueueOptions {
  /**
   * Whether an element may be dequeued more often than it was enqueued, as with at-least-once delivery. The default is
   * `false`.
   */
  readonly mayDuplicate?: boolean;
}

/**
 * Checks that every enqueued element is dequeued exactly once. `enqueue` adds an element, `dequeue` removes one element
 * or returns `null` if the queue is empty, and `drain` removes all elements.
 *
 * ```
 * enqueue 1 ──ok                               dequeue → ∅      lost: acknowledged, but never returned
 * enqueue 2 ──ok   dequeue → 2   dequeue → 2                    duplicated
 * enqueue 3 ──✗    dequeue → 3                                  unexpected: never enqueued, only later, or rejected
 * enqueue 4 ──?    dequeue → 4                                  recovered: unknown outcome, but returned; no anomaly
 * enqueue 5 ──ok                                                unaccounted for, if no operation found the queue empty later
 * ```
 *
 * The checker is based on Jepsen's total-queue checker. Unlike the model `queue`, it does not check the order of the
 * elements. Values may repeat. It takes O(n log n) time.
 */
export function totalQueue({ mayDuplicate = false }: TotalQueueOptions = {}): Checker {
  return defineChecker({
    name: 'total queue',
    operations: {
      enqueue: ENQUEUE,
      dequeue: READ,
      drain: {
        output: DRAINED,
        values: ({ output }) => (Array.isArray(output) ? output : []).map((each) => ['found', each]),
      },
    },
    excusable: 'same key',
    suggestedBy: having(['enqueue', 'drain']),
    bytesPerOperation: 200,
    check: (history) => check(history, mayDuplicate),
  });
}

/**
 * The form of a drain's result. It need not be a list, because some clients record each drained element as a dequeue,
 * and end the drain with `exhausted`.
 */
const DRAINED: Form = {
  ...LIST,
  matches: (value) => LIST.matches(value) || isMissing(value) || meansNothing(value),
};

function check(history: History, mayDuplicate: boolean): Verdict {
  const counts = {
    enqueued: 0,
    acknowledged: 0,
    dequeued: 0,
    lost: 0,
    duplicated: 0,
    unexpected: 0,
    recovered: 0,
    'unaccounted for': 0,
  };
  let neverSearched = 0;
  const anomalies: Anomaly[] = [];
  const examples = new Examples(history.length);
  const report = (kind: string, operations: readonly number[], explain: () => Anomaly): void => {
    if (examples.admits(kind, operations)) anomalies.push(explain());
  };
  for (const { rows } of rowsByKey(history)) {
    const queue = queueContents(history, rows);

    for (const element of queue.elements.values()) {
      let acknowledged = 0;
      for (const row of element.in) if (history.outcome[row] === OK) acknowledged++;
      counts.enqueued += element.in.length + element.rejected.length;
      counts.acknowledged += acknowledged;
      counts.dequeued += element.out.length;
      counts.recovered += Math.max(0, Math.min(element.out.length, element.in.length) - acknowledged);
      const early = unexpected(history, element);
      counts.unexpected += early;
      if (early > 0) report('unexpected', element.out, () => explainUnexpected(history, element));
      const { surplus, first } = duplicates(history, element, early);
      counts.duplicated += surplus;
      if (surplus > 0 && !mayDuplicate)
        report('duplicated', element.out, () => explainDuplicate(history, element, early, first));
    }
    const { lost, unaccounted, certain, collective, ...others } = losses(history, queue);
    counts.lost += lost;
    counts['unaccounted for'] += unaccounted;
    neverSearched += others.neverSearched;
    for (const missing of certain) report('lost', missing.element.in, () => explainLost(history, missing));
    if (collective) anomalies.push(explainLostTogether(history, collective));
  }

  // These missing elements may have been removed by dequeues with unknown outcomes, so their loss cannot be proved.
  const [unseen] = extent(
    counts['unaccounted for'] - neverSearched,
    counts.acknowledged,
    'acknowledged elements',
    'could have been lost',
  );
  const duplicated = mayDuplicate ? 0 : counts.duplicated;
  return verdictFrom('total queue', {
    anomalies,
    reason: missingEvidence(counts.dequeued, neverSearched),
    isSuspicious: neverSearched > 0,
    disproves: ['linearizable', 'total queue'],
    extents: [
      ...extent(counts.lost, counts.acknowledged, 'acknowledged elements', passive('lost'), 'lost'),
      ...extent(
        counts.unexpected,
        counts.dequeued,
        'dequeued elements',
        'had never been enqueued',
        'unexpected',
      ),
      ...extent(
        duplicated,
        counts.dequeued,
        'deliveries',
        'repeated an element already delivered',
        'duplicated',
      ),
    ],
    unseen,
    facts: counts,
  });
}

function missingEvidence(dequeued: number, neverSearched: number): string | undefined {
  if (dequeued === 0)
    return 'no dequeue returned an element, so no violation could be observed; dequeue elements';
  if (neverSearched > 0)
    return `${count(neverSearched, 'acknowledged element')} may still be in the queue; end with a drain, or dequeue until the queue is empty`;
  return undefined;
}

/** Counts how many times an element was dequeued before its first enqueue began. */
function unexpected(history: History, { in: entered, out }: Element): number {
  const [first] = entered;
  if (first === undefined) return out.length;
  return out.filter((row) => history.return[row] < history.call[first]).length;
}

/**
 * Measures how often an element was duplicated, by comparing its dequeues with its enqueues over time. `surplus` is the
 * largest excess of dequeues at any moment, and `first` is the index of the first excess dequeue.
 */
function duplicates(
  history: History,
  { in: entered, out }: Element,
  unexpected: number,
): { readonly surplus: number; readonly first: number } {
  let surplus = 0;
  let first = -1;
  for (let i = unexpected, e = 0; i < out.length; i++) {
    while (e < entered.length && history.call[entered[e]] < history.return[out[i]]) e++;
    if (i + 1 - unexpected > e && first < 0) first = i;
    surplus = Math.max(surplus, i + 1 - unexpected - e);
  }
  return { surplus, first };
}

function explainUnexpected(history: History, { value, in: entered, out, rejected }: Element): Anomaly {
  const taken = history.operation(out[0]);
  const what = `${subject(taken)} dequeued ${print(value)}${keyPhrase(taken, 'from')}${atTime(taken.callTime)}`;
  const [source] = entered.length > 0 ? entered : rejected;
  if (source === undefined) return anomaly('unexpected', [taken], `${what}, which no client had enqueued.`);
  const attempt = history.operation(source);
  const why =
    entered.length > 0
      ? `but ${clientName(attempt)}’s enqueue of it began ${timeApart(attempt.callTime - taken.returnTime, 'later')}`
      : `although ${clientName(attempt)}’s enqueue of it was rejected${attempt.error === undefined ? '' : ` (${attempt.error})`}`;
  return anomaly('unexpected', [attempt, taken], `${what}, ${why}.`);
}

function explainDuplicate(
  history: History,
  { value, in: entered, out }: Element,
  early: number,
  first: number,
): Anomaly {
  const last = history.operation(out[first]);
  const before = entered.filter((row) => history.call[row] < last.return);
  const operations = [...before, ...out.slice(early, first + 1)].map((row) => history.operation(row));
  const clients = out.slice(early, first).map((row) => clientName(history.operation(row)));
  return anomaly(
    'duplicated',
    operations,
    phrase`${subject(last)} dequeued ${printed(value)}${keyPhrase(last, 'from')}${atTime(last.callTime)}, although ${[...new Set(clients)].join(', ') || 'the same drain'} had already dequeued it and it had been enqueued only ${before.length === 1 ? 'once' : `${before.length} times`}.`,
  );
}

/** Returns the operations that prove that an element was lost, including all other operations on the same value. */
function relatedOperations(history: History, { element, enqueue, foundEmpty }: Missing): Operation[] {
  const same = element.in.length > 1 ? [...element.in, ...element.out] : [enqueue];
  return [...same, foundEmpty].map((row) => history.operation(row));
}

function explainLost(history: History, missing: Missing): Anomaly {
  const put = history.operation(missing.enqueue);
  const empty = history.operation(missing.foundEmpty);
  return anomaly(
    'lost',
    relatedOperations(history, missing),
    phrase`${subject(put)}’s enqueue of ${printed(missing.element.value)}${keyPhrase(put, 'in')} was acknowledged${atTime(put.returnTime)} and never dequeued, but ${clientName(empty)} found the queue empty${atTime(empty.callTime)}.`,
  );
}

function explainLostTogether(
  history: History,
  { missing, takers }: NonNullable<Losses['collective']>,
): Anomaly {
  const empty = history.operation(missing.at(-1)?.foundEmpty as number);
  return anomaly(
    'lost',
    [
      ...missing.flatMap((each) => relatedOperations(history, each)),
      ...takers.map((row) => history.operation(row)),
    ],
    `${count(missing.length, 'element')}${ofQueue(empty)} were acknowledged and never ` +
      `dequeued, but ${clientName(empty)} found the queue ` +
      `empty${atTime(empty.callTime)}; ` +
      `${takers.length === 1 ? 'only one dequeue' : `only ${takers.length} dequeues`} with an unknown outcome ` +
      'could have removed any of them.',
  );
}

function ofQueue(operation: Operation): Words {
  return keyPhrase(operation, 'of');
}
