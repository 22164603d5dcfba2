import { anomaly, atTime, clientName, firstWhere, subject, timeApart } from 'knossos-js/authoring';
import type { Anomaly, Key, Operation } from 'knossos-js';
import type { Updates } from './updates.ts';
import { callsOf, nameOf, receipt, type Received, type Watcher } from './watchers.ts';

/**
 * Finds the first acknowledged write that the watcher missed. A write was missed if it came after the start of the
 * watch and produced no event, although a later update did. If `hasCaughtUp` is true, the watcher should have received
 * everything, so no later event is needed as proof.
 */
export function skippedWrite(watcher: Watcher, updates: Updates, hasCaughtUp: boolean): Anomaly | undefined {
  const { begins, watches, initial, events } = watcher;
  const received = new Set([...initial, ...events].map(({ write }) => write));
  // Find the point in the history after which every write must arrive as an event, because the watcher's initial
  // snapshot cannot contain it. The snapshot may be outdated, but it was taken before the first `watch` returned. It
  // was also taken before the completion of any write that arrived as an event.
  const start = events.reduce(
    (least, { write }) => Math.min(least, write?.return ?? least),
    watches[0].return,
  );
  // For an individual key, the watcher's initial snapshot may show that events are expected even before `start`. If the
  // snapshot has a value for the key, every write after the write of that value must arrive as an event. If the
  // snapshot has no value, the key may have been deleted, so events are expected only after the last delete that could
  // explain its absence.
  const entries = new Map(initial.map(({ key, write }) => [key, write?.return]));
  const end = hasCaughtUp ? Infinity : (latestCalls(events, updates).at(-1) ?? -1);
  const skipped = [...updates.acknowledged]
    .flatMap(([key, writes]) => {
      const from =
        begins === 'now'
          ? start
          : Math.min(start, entries.get(key) ?? lastReturn(updates.deletesOf(key), start));
      return between(writes, from, end).filter((write) => !received.has(write));
    })
    .toSorted((a, b) => a.call - b.call)
    .at(0);
  return skipped && skip(skipped, watcher, events, updates, []);
}

/**
 * Finds the first write with an unknown outcome that this watcher missed. Such a write counts as missed only if it
 * began after the watch had started, and if another watcher received it, which proves that it took effect. The other
 * watcher must have received it at least `withinMs` before this watcher's last call.
 */
export function skippedUnacknowledged(
  { watches, events }: Watcher,
  updates: Updates,
  withinMs: number,
): Anomaly | undefined {
  const [first, last] = [watches[0], watches[watches.length - 1]];
  const received = new Set(events.map(({ write }) => write));
  for (const [write, other] of updates.confirmed) {
    const isOwed =
      write.call > first.return &&
      other.return < last.call &&
      !(last.callTime - other.returnTime < withinMs * 1e6);
    if (!isOwed || received.has(write)) continue;
    const found = anomaly(
      'skipped event',
      [last, first, write, other],
      `${subject(last)} had caught up with its watch${atTime(last.callTime)} but had never received ${nameOf({ key: write.key as Key, value: write.input })}, although ${clientName(other)} had received it ${timeApart(last.callTime - other.returnTime, 'earlier')}.`,
    );
    return { ...found, impossible: last.id };
  }
  return undefined;
}

/**
 * Finds the first acknowledged delete that the watcher missed. If a delete began after the key had been written, the
 * watcher must receive a deletion event for that key. The delete counts as missed if that event has not arrived by the
 * time the watcher receives a later update or has caught up.
 */
export function skippedDelete(watcher: Watcher, updates: Updates, hasCaughtUp: boolean): Anomaly | undefined {
  const all = [...watcher.initial, ...watcher.events];
  const latest = latestCalls(all, updates);
  for (const [key, indexes] of Map.groupBy(all.keys(), (i) => all[i].key)) {
    const deletes = updates.deletesOf(key);
    /**
     * The watcher may have received several writes of this key since the key was last deleted. `oldest` is the write
     * that completed first.
     */
    let oldest: Operation | undefined;
    for (const i of [...indexes, all.length]) {
      const write = all.at(i)?.write;
      if (write !== undefined) {
        if (oldest === undefined || write.return < oldest.return) oldest = write;
        continue;
      }
      const end = hasCaughtUp && i === all.length ? Infinity : latest[i - 1];
      const skipped = oldest && between(deletes, oldest.return, end).at(0);
      if (skipped) return skip(skipped, watcher, all, updates, [oldest as Operation]);
      oldest = undefined;
    }
  }
  return undefined;
}

/**
 * Returns the operation that caused an event, which is normally a write. For a deletion event, the exact cause is
 * unknown, so the function returns the earliest delete that could have removed the value.
 */
function earliestCauseOf({ key, write, replaces }: Received, updates: Updates): Operation | undefined {
  const removed = replaces?.write;
  return write ?? (removed && updates.deletesOf(key).find((one) => one.return > removed.call));
}

/**
 * For each event, finds the index in the history at which the update that caused it was called. Returns the running
 * maximum of those indexes, with one element per event.
 */
function latestCalls(events: readonly Received[], updates: Updates): number[] {
  let latest = -1;
  return events.map((event) => (latest = Math.max(latest, earliestCauseOf(event, updates)?.call ?? -1)));
}

function lastReturn(operations: readonly Operation[], invokedBefore: number): number {
  return operations.reduce((last, one) => (one.call < invokedBefore ? Math.max(last, one.return) : last), -1);
}

/**
 * Returns the operations that were called after the history event with the index `from`, and returned before the event
 * with the index `to`.
 */
function between(operations: readonly Operation[], from: number, to: number): readonly Operation[] {
  const firstAfter = (index: number): number =>
    firstWhere(0, operations.length, (i) => operations[i].call > index);
  return operations.slice(firstAfter(from), firstAfter(to)).filter((one) => one.return < to);
}

/**
 * Returns the anomaly for an update that the watcher missed. If the watcher asked for a progress notification just when
 * the update's event was due, the anomaly has a kind of its own, because that notification is the likely cause.
 */
function skip(
  update: Operation,
  { watches }: Watcher,
  events: readonly Received[],
  updates: Updates,
  others: readonly Operation[],
): Anomaly {
  const missing = nameOf({ key: update.key as Key, value: update.f === 'delete' ? null : update.input });
  const completed = `${clientName(update)}’s ${update.f} had completed`;
  const event = events.find((each) => (earliestCauseOf(each, updates)?.call ?? -1) > update.return);
  const [first, last] = [watches[0], event?.watch ?? watches[watches.length - 1]];
  // The watcher skipped the update somewhere between two calls: the one that returned the last event before the update,
  // and `last`.
  const earlier = events.findLast((each) => (each.write?.return ?? Infinity) < update.call)?.watch ?? first;
  const progress = watches.find(
    (one) =>
      one.input === 'progress' &&
      one.call >= earlier.call &&
      one.call <= last.call &&
      one.return > update.call,
  );
  const report = (operations: readonly Operation[], text: string): Anomaly => ({
    ...(progress
      ? anomaly(
          'skipped after progress',
          [...operations, progress],
          `${text} The watcher had asked for a progress notification${atTime(progress.callTime)}.`,
        )
      : anomaly('skipped event', operations, text)),
    impossible: last.id,
  });
  if (!event)
    return report(
      [last, first, update, ...others],
      `${subject(last)} had caught up with its watch${atTime(last.callTime)} but had never received ${missing}, although ${completed} ${timeApart(last.callTime - update.returnTime, 'earlier')}.`,
    );
  const cause = earliestCauseOf(event, updates) as Operation;
  const gap = timeApart(cause.callTime - update.returnTime, 'earlier');
  return report(
    [last, update, cause, ...others, ...callsOf(event)],
    `${receipt(event)} without having received ${missing}, although ${completed} ${gap} than the start of the ${event.write ? `write of ${nameOf(event)}` : `delete of ${event.key}`}.`,
  );
}
