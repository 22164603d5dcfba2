import { anomaly, clientName, firstWhere, groupBy, timeApart } from 'knossos-js/authoring';
import type { Anomaly, Key, Operation } from 'knossos-js';
import type { Updates } from './updates.ts';
import { callsOf, nameOf, receipt, type Received, type Watcher } from './watchers.ts';

/** The first acknowledged write without an event that lies after the start of the watch, and before a write that has one. */
export function skippedWrite({ watches, initial, events }: Watcher, updates: Updates): Anomaly | undefined {
  const received = new Set([...initial, ...events].map(({ write }) => write));
  // The first answer may be outdated. But it includes no write that began after it, or after a write with an event.
  const start = events.reduce(
    (least, { write }) => Math.min(least, write?.return ?? least),
    watches[0].return,
  );
  // Nor one that began after the write of the key's entry, or after all deletes that can explain its absence.
  const entries = new Map(initial.map(({ key, write }) => [key, write?.return]));
  const end = latestCalls(events).at(-1) ?? -1;
  const skipped = [...updates.acknowledged]
    .flatMap(([key, writes]) => {
      const from = Math.min(start, entries.get(key) ?? lastReturn(updates.deletesOf(key), start));
      return between(writes, from, end).filter((write) => !received.has(write));
    })
    .toSorted((a, b) => a.call - b.call)
    .at(0);
  return skipped && skip(skipped, events, []);
}

/** The first acknowledged delete that began when a value was in the copy, which is still there at the event of a later write. */
export function skippedDelete({ initial, events }: Watcher, updates: Updates): Anomaly | undefined {
  const all = [...initial, ...events];
  const latest = latestCalls(all);
  for (const [key, indexes] of groupBy(all.keys(), (i) => all[i].key)) {
    const deletes = updates.deletesOf(key);
    /** Of the writes since the last deletion, the one that returned first. */
    let oldest: Operation | undefined;
    for (const i of [...indexes, all.length]) {
      const write = all.at(i)?.write;
      if (write !== undefined) {
        if (oldest === undefined || write.return < oldest.return) oldest = write;
        continue;
      }
      const skipped = oldest && between(deletes, oldest.return, latest[i - 1]).at(0);
      if (skipped) return skip(skipped, all, [oldest as Operation]);
      oldest = undefined;
    }
  }
  return undefined;
}

/** For each event, the latest call of a write up to it. */
function latestCalls(events: readonly Received[]): number[] {
  let latest = -1;
  return events.map(({ write }) => (latest = Math.max(latest, write?.call ?? -1)));
}

function lastReturn(operations: readonly Operation[], invokedBefore: number): number {
  return operations.reduce((last, one) => (one.call < invokedBefore ? Math.max(last, one.return) : last), -1);
}

/** Those that began after `from` and returned before `to`. */
function between(operations: readonly Operation[], from: number, to: number): readonly Operation[] {
  const firstAfter = (index: number): number =>
    firstWhere(0, operations.length, (i) => operations[i].call > index);
  return operations.slice(firstAfter(from), firstAfter(to)).filter((one) => one.return < to);
}

function skip(update: Operation, events: readonly Received[], others: readonly Operation[]): Anomaly {
  const event = events.find(({ write }) => write !== undefined && write.call > update.return) as Received;
  const write = event.write as Operation;
  const missing = nameOf({ key: update.key as Key, value: update.f === 'delete' ? null : update.input });
  const gap = timeApart(write.callTime - update.returnTime, 'earlier');
  const found = anomaly(
    'skipped event',
    [event.watch, update, write, ...others, ...callsOf(event)],
    `${receipt(event)} without having received ${missing}, although ${clientName(update)}’s ${update.f} had completed ${gap} than the write of ${nameOf(event)} began.`,
  );
  return { ...found, impossible: event.watch.id };
}
