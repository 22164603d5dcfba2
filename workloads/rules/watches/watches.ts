import {
  defineChecker,
  examplesOf,
  extent,
  extentsByKind,
  forms,
  print,
  verdictFrom,
} from 'knossos-js/authoring';
import type { Anomaly, CheckContext, Checker, History, Operations, Verdict } from 'knossos-js';
import { Agreement } from './agreement.ts';
import { deletionWithoutCause, eventWithoutCause, unwrittenReads } from './causes.ts';
import { finalReadsOf, lostWrite, wrongCopy } from './final-copy.ts';
import { oldEvent, reorderedEvent, repeatedEvent } from './order.ts';
import { skippedDelete, skippedUnacknowledged, skippedWrite } from './skipped.ts';
import { Updates } from './updates.ts';
import { watchersOf, type Beginning, type PromisedEvents, type Watcher } from './watchers.ts';

export interface WatchesOptions {
  /** The guarantee that the system gives for its events. The default is `all`. */
  readonly events?: PromisedEvents;
  /**
   * Whether a watcher begins with the current entries (`entries`) or without them (`now`). The default is `entries`.
   */
  readonly begins?: Beginning;
  /** How soon all events must arrive after the last update and the last fault, in ms. The default is 0. */
  readonly withinMs?: number;
}

/**
 * Returns a checker that verifies that watches deliver the changes that clients made, even when the watches are
 * resumed. Clients `write` unique numbers to keys, `delete` keys and `read` them. Each watcher is a session. Its first
 * `watch` returns the current entries, which may be outdated, and each later call returns the next events. An event has
 * the form `[key, value]`, where a null value means a deletion.
 *
 * ```
 * write x   |─ 1 ─|  |─ 2 ─|  |─ 3 ─|
 * watch              |─ x = 1 ─|      |─ x = 3 ─|       skipped event: x = 2, unless events may be coalesced
 * ```
 *
 * | rule | all | coalesced | concurrent |
 * |---|---|---|---|
 * | a client caused each event | yes | yes | yes |
 * | events respect real time | all | per key | per key and writing node |
 * | no event is repeated, and watchers agree on the order | all | per key | no |
 * | no event is skipped | yes | no | no |
 * | in the end, a watcher's copy equals its reads | yes | yes | yes |
 * | those reads show the last acknowledged change of each key | yes | yes | no |
 *
 * With `begins: 'now'`, the first response has no entries. Unless replicas are concurrent, the watcher must then not
 * receive any write that completed before it began. It does not have to receive the deletion of a value that it never
 * saw.
 *
 * A watcher has caught up if it reads keys after the last update and then polls for events until there are none left.
 * It must then have received all events. A read must never return a value that had not been written, but this is
 * reported only if no watcher has an anomaly. Deleting an absent key may produce any number of events. Only the first
 * anomaly of each watcher is reported, because later anomalies follow from it.
 *
 * The rules follow the watch guarantees in etcd's robustness tests, but do not need revisions. The running time is
 * almost linear in the number of received events, plus the number of keys for each watcher.
 */
export function watches<Ops extends Operations = Operations>({
  events = 'all',
  begins = 'entries',
  withinMs = 0,
}: WatchesOptions = {}): Checker<Ops> {
  return defineChecker({
    name: 'watches',
    operations: {
      write: { input: { matches: isNumber, description: 'a number' }, isUpdate: true },
      delete: { isUpdate: true },
      read: { output: { matches: (value) => isNumber(value ?? 0), description: 'a number, or null' } },
      watch: { output: { matches: isEventList, description: 'a list of events [key, number or null]' } },
    },
    excusable: 'all',
    // This checker tests only safety properties. Even its rules about the final state have a fixed deadline, which is
    // `withinMs` after all faults were healed.
    isSafety: true,
    bytesPerOperation: 1000,
    check: (history, context) => check(history, { events, begins, withinMs }, context),
  });
}

const isNumber = (value: unknown): boolean => typeof value === 'number';

const isEventList = (value: unknown): boolean =>
  Array.isArray(value) &&
  value.every(
    (event: unknown) =>
      Array.isArray(event) && forms.NAME.matches(event[0]) && (event[1] === null || isNumber(event[1])),
  );

const EFFECTS = {
  'event without cause': 'received events that no operation had caused',
  'old event': 'received events from before the watch began',
  'repeated event': 'received events twice',
  'reordered event': 'received events out of order',
  'skipped event': 'missed events',
  'skipped after progress': 'missed events after asking for a progress notification',
  'watchers disagree': 'received different events from the others',
  'wrong copy': 'ended with an incorrect copy',
};

function check(
  history: History,
  { events: promised, begins, withinMs }: Required<WatchesOptions>,
  context: CheckContext,
): Verdict {
  const updates = new Updates(history);
  if (updates.ambiguous)
    return verdictFrom('watches', {
      reason: `${print(updates.ambiguous.input)} was written to ${updates.ambiguous.key} twice, so its events cannot be told apart`,
    });
  const quietFrom = updates.all.reduce(
    (latest, { outcome, callTime, returnTime }) => Math.max(latest, outcome === 'ok' ? returnTime : callTime),
    context.healedAt ?? -Infinity,
  );
  const agreement = promised === 'concurrent' ? undefined : new Agreement(promised);
  const anomalies: Anomaly[] = [];
  const facts = { watchers: 0, events: 0, 'copies compared in the end': 0 };
  for (const watcher of watchersOf(history, updates, begins)) {
    const reads = finalReadsOf(watcher, quietFrom + withinMs * 1e6);
    facts.watchers++;
    facts.events += watcher.events.length;
    if (reads.length > 0) facts['copies compared in the end']++;
    const found =
      inOwnEvents(watcher, updates, promised) ??
      agreement?.add(watcher) ??
      wrongCopy(watcher, reads, updates) ??
      (promised === 'all' && reads.length > 0
        ? (skipped(watcher, updates, true) ?? skippedUnacknowledged(watcher, updates, withinMs))
        : undefined) ??
      (promised === 'concurrent' ? undefined : lostWrite(reads, updates));
    if (found) anomalies.push(found);
  }
  // Check for reads of unwritten values only if watchers begin with the current entries. With `begins: 'now'`, a read
  // may return a value that was written before the history began.
  const unwritten = anomalies.length === 0 && begins === 'entries' ? unwrittenReads(history, updates) : [];
  return verdictFrom('watches', {
    anomalies: examplesOf([...anomalies, ...unwritten]),
    isSuspicious: facts.events > 0,
    reason:
      facts.events === 0
        ? 'no watcher received an event after its first response, so no violation could be observed'
        : facts['copies compared in the end'] === 0
          ? 'no watcher read keys at the end and then caught up, so missing events would go unnoticed'
          : undefined,
    extents: [
      ...extentsByKind(anomalies, facts.watchers, 'watchers', EFFECTS),
      ...extent(unwritten.length, history.length, 'operations', 'returned values that had not been written'),
    ],
    facts,
  });
}

/**
 * Finds the first anomaly in one watcher's own events. The order of the rules matters, because each assumes that the
 * earlier rules hold.
 */
function inOwnEvents(watcher: Watcher, updates: Updates, promised: PromisedEvents): Anomaly | undefined {
  if (promised === 'concurrent')
    return eventWithoutCause(watcher, updates) ?? reorderedEvent(watcher, promised);
  return (
    eventWithoutCause(watcher, updates) ??
    oldEvent(watcher) ??
    repeatedEvent(watcher, promised) ??
    reorderedEvent(watcher, promised) ??
    (promised === 'all' ? skipped(watcher, updates, false) : undefined) ??
    deletionWithoutCause(watcher, updates, promised)
  );
}

function skipped(watcher: Watcher, updates: Updates, hasCaughtUp: boolean): Anomaly | undefined {
  return skippedWrite(watcher, updates, hasCaughtUp) ?? skippedDelete(watcher, updates, hasCaughtUp);
}
