import type { Anomaly } from '../checker.ts';
import type { History, Operation } from '../history.ts';
import { atTime, clientName, keyPhrase, subject, timeApart } from '../phrases.ts';
import { print } from './models/print.ts';
import { phrase, explanationOf, explained, type Words, type Explained } from '../phrase.ts';

/** A read of a list, with the returned entries converted to strings. */
interface ListRead {
  readonly read: Operation;
  readonly entries: readonly string[];
}

/** Maps each list entry to the operations that appended it. */
type Appends = ReadonlyMap<string, readonly Operation[]>;

interface Contradiction extends Explained {
  readonly operations: readonly Operation[];
}

/**
 * Reduces a linearizability violation on an append-only list to the one or two entries that prove it. Any other anomaly
 * is returned unchanged.
 *
 * A checker's counterexample includes the append of every entry that its reads returned. However, a linearizable list
 * stays linearizable if an entry is removed from all operations, so a contradiction between two entries is a proof by
 * itself. The time is O(reads² × entries).
 */
export function withDecisiveAppends(anomaly: Anomaly, history: History): Anomaly {
  if (anomaly.kind !== 'not linearizable' || anomaly.since !== undefined) return anomaly;
  const operations = anomaly.operations.map((id) => history.operation(id));
  if (operations.some(({ f }) => f !== 'append' && f !== 'read')) return anomaly;
  const reads = operations.flatMap((read) =>
    read.f === 'read' && Array.isArray(read.output) ? { read, entries: read.output.map(print) } : [],
  );
  const appended = operations.filter(({ f, outcome }) => f === 'append' && outcome !== 'fail');
  const appends = Map.groupBy(appended, ({ input }) => print(input));
  const [found] = [
    ...reads.flatMap((one) => repeatedEntry(one, appends) ?? []),
    ...reads.flatMap((one) => reads.flatMap((other) => disagreement(one, other, appends) ?? [])),
    ...reads.flatMap((one) => againstRealTime(one, appends) ?? []),
  ];
  if (found === undefined || found.operations.length >= operations.length) return anomaly;
  const { summary: _, summaryParts: __, impossible: ___, canBe: ____, ...rest } = anomaly;
  const ids = found.operations.map(({ id }) => id).toSorted((a, b) => a - b);
  return { ...rest, operations: ids, ...explained(explanationOf(found)) };
}

const readPhrase = (read: Operation): Words =>
  phrase`${subject(read)} read${keyPhrase(read)}${atTime(read.callTime)}`;

function repeatedEntry({ read, entries }: ListRead, appends: Appends): Contradiction | undefined {
  const positions = new Map<string, number>();
  for (const [position, entry] of entries.entries()) {
    const own = appends.get(entry) ?? [];
    if (positions.has(entry) && own.length === 1)
      return {
        operations: [...own, read],
        ...explained(
          phrase`${readPhrase(read)} and found ${entry} twice, at positions ${positions.get(entry)} and ${position}, although it was appended only once.`,
        ),
      };
    positions.set(entry, position);
  }
  return undefined;
}

/**
 * Finds a contradiction between two reads of a list. Either they returned different entries at the same position, or
 * `other` returned a shorter list although it began after `one` had returned.
 */
function disagreement(one: ListRead, other: ListRead, appends: Appends): Contradiction | undefined {
  const position = one.entries.findIndex((entry, i) => entry !== other.entries[i]);
  const [had, found] = [one.entries[position], other.entries[position]];
  if (had === undefined || one.read.call >= other.read.call) return undefined;
  if (found === undefined && one.read.return > other.read.call) return undefined;
  const what = found === undefined ? `no entry` : found;
  return {
    operations: [one.read, other.read, ...[had, found].flatMap((entry) => appends.get(entry ?? '') ?? [])],
    ...explained(
      phrase`${readPhrase(other.read)} and found ${what} at position ${position}, where ${clientName(one.read)} found ${had}${atTime(one.read.callTime)}.`,
    ),
  };
}

/**
 * Finds a contradiction between a read and the real-time order of the appends. Either an acknowledged entry is missing,
 * or it does not precede an entry whose append began later.
 */
function againstRealTime({ read, entries }: ListRead, appends: Appends): Contradiction | undefined {
  const positions = new Map(entries.map((entry, position) => [entry, position] as const).toReversed());
  const once = [...appends].flatMap(([entry, [append, ...others]]) =>
    append && others.length === 0 ? { entry, append, position: positions.get(entry) ?? Infinity } : [],
  );
  const missing = once.findLast(({ append, position }) => position === Infinity && append.return < read.call);
  if (missing)
    return {
      operations: [missing.append, read],
      ...explained(
        phrase`${readPhrase(read)} and did not find ${missing.entry}, although ${clientName(missing.append)} had appended it ${timeApart(read.callTime - missing.append.returnTime, 'earlier')}.`,
      ),
    };
  // Walk backward from the end of the list. Consider the acknowledged entries that come after the current entry or are
  // missing from the read. Of those, `first` is the one that was acknowledged earliest.
  let first: (typeof once)[number] | undefined;
  for (const later of once.toSorted((a, b) => (a.position === b.position ? 0 : b.position - a.position))) {
    if (first && later.position < Infinity && first.append.return < later.append.call)
      return {
        operations: [first.append, later.append, read],
        ...explained(
          phrase`${readPhrase(read)} and found ${later.entry} ${first.position < Infinity ? 'before' : 'without'} ${first.entry}, although the append of ${first.entry} had completed before the append of ${later.entry} began.`,
        ),
      };
    if (first === undefined || later.append.return < first.append.return) first = later;
  }
  return undefined;
}
