import { anomaly, atTime, clientName, print, subject } from 'knossos-js/authoring';
import type { Anomaly, Key, Operation } from 'knossos-js';
import type { Updates } from './updates.ts';
import { nameOf, type Watcher } from './watchers.ts';

/**
 * Returns the watcher's final reads, which can be compared with the events that it received. A read is final if it
 * began at or after the time `from` (in ns) and ended before the last `watch` call. If that call still returned events,
 * the watcher may not have caught up, so no reads are returned.
 */
export function finalReadsOf({ watches, reads }: Watcher, from: number): readonly Operation[] {
  const last = watches[watches.length - 1];
  if ((last.output as readonly unknown[]).length > 0) return [];
  return reads.filter((read) => read.callTime >= from && read.return < last.call);
}

/**
 * A watcher builds a copy of the data from its events. This function finds the first of the given reads that disagrees
 * with that copy. A read is accepted if the copy held the same value at the time of the read or at any later time,
 * because an update with an unknown outcome may take effect late.
 */
export function wrongCopy(
  { begins, watches, events, copy }: Watcher,
  reads: readonly Operation[],
  updates: Updates,
): Anomaly | undefined {
  const last = watches[watches.length - 1];
  const late = events.filter(({ watch }) => watch.return > (reads[0]?.call ?? Infinity));
  const known = new Set(events.map(({ key }) => key));
  for (const read of reads) {
    const { key, output = null } = read;
    const write = updates.writeOf(key as Key, output);
    // If the watcher started without a snapshot of the existing keys, it does not need to have values that were written
    // before it started.
    if (begins === 'now' && !known.has(key as Key) && (write?.call ?? -1) < watches[0].return) continue;
    const entry = copy.get(key as Key);
    const replaced = late.filter((event) => event.key === key && event.watch.return > read.call);
    if (replaced.some(({ wasKnown }) => !wasKnown)) continue;
    if ([entry, ...replaced.map(({ replaces }) => replaces)].some((one) => (one?.value ?? null) === output))
      continue;
    const kept = entry ? `has ${nameOf(entry)}` : `does not have ${key}`;
    const found = anomaly(
      'wrong copy',
      [last, read, entry?.watch, write].filter((one) => one !== undefined),
      `${subject(read)} read ${key}${atTime(read.callTime)} and got ${print(output)}, but the copy that it built from its events ${kept}, and its watch had no more events${atTime(last.callTime)}.`,
    );
    return { ...found, impossible: last.id };
  }
  return undefined;
}

/**
 * Finds the first of the given reads that returned an overwritten value. A value counts as overwritten if another
 * update began after the value's write had completed, and that update was acknowledged.
 */
export function lostWrite(reads: readonly Operation[], updates: Updates): Anomaly | undefined {
  for (const read of reads) {
    const { output = null } = read;
    const key = read.key as Key;
    const deletes = updates.deletesOf(key);
    const sources =
      output === null ? deletes : [updates.writeOf(key, output)].filter((one) => one !== undefined);
    const lost = [
      updates.acknowledged.get(key)?.at(-1),
      deletes.findLast(({ outcome }) => outcome === 'ok'),
    ].find((update) => update && sources.every((source) => source.return < update.call));
    if (lost === undefined) continue;
    const what = lost.f === 'write' ? `write of ${print(lost.input)}` : 'delete';
    const found = anomaly(
      'skipped event',
      [read, lost, ...sources.slice(-1)],
      `${subject(read)} read ${key}${atTime(read.callTime)} and got ${print(output)}, although ${clientName(lost)}’s later ${what} was acknowledged${atTime(lost.returnTime)}.`,
    );
    return { ...found, impossible: read.id };
  }
  return undefined;
}
