import type { Anomaly, Checker, History, Operation, Operations, Verdict } from 'knossos-js';
import {
  anomaly,
  atTime,
  clientName,
  defineChecker,
  extent,
  forms,
  keyPhrase,
  print,
  rowsByKey,
  subject,
} from 'knossos-js/authoring';
import { verdictOn } from './verdict-on.ts';

export interface MapReadsOptions {
  /** Whether a key that a node had may temporarily disappear from that node. The default is false. */
  readonly mayVanish?: boolean;
}

/**
 * Returns a checker for the reads of an eventually consistent map while the map is being updated. A read may return
 * only a value that was written to its key. It may return no value only if the node has never had the key, or if a
 * client has begun to delete the key.
 *
 * ```
 * n1  |─ write 1 ─|               |─ read → ∅ ─|      vanished key
 * n2               |─ write 2 ─|  |─ read → 12 ─|     never written
 * ```
 *
 * Updates with an unknown outcome count as updates. The check takes linear time.
 */
export function mapReads<Ops extends Operations = Operations>({
  mayVanish = false,
}: MapReadsOptions = {}): Checker<Ops> {
  return defineChecker({
    name: 'map reads',
    operations: { read: forms.READ, write: forms.WRITE, delete: forms.UPDATE },
    bytesPerOperation: 200,
    isSafety: true,
    check: (history) => check(history, mayVanish),
  });
}

function check(history: History, mayVanish: boolean): Verdict {
  const unwritten: Anomaly[] = [];
  const vanished: Anomaly[] = [];
  let reads = 0;
  for (const { rows } of rowsByKey(history)) {
    const operations = Array.from(rows, (row) => history.operation(row));
    const updates = operations.filter(({ f, outcome }) => f !== 'read' && outcome !== 'fail');
    const firstUpdate = new Map(updates.toReversed().map((update) => [valueOf(update), update]));
    /** Maps each node to the first operation that read or wrote the key on that node. */
    const present = new Map<string, Operation>();
    for (const operation of operations.filter(({ outcome }) => outcome === 'ok')) {
      const { f, node = clientName(operation) } = operation;
      const value = valueOf(operation);
      const earlier = present.get(node);
      if (value !== NOTHING && operation.return < (earlier?.return ?? Infinity)) present.set(node, operation);
      if (f !== 'read') continue;
      reads++;
      if ((firstUpdate.get(value)?.call ?? Infinity) < operation.return) continue;
      if (value !== NOTHING) unwritten.push(neverWritten(operation));
      else if (!mayVanish && earlier && earlier.return < operation.call)
        vanished.push(vanishedKey(operation, earlier, firstUpdate.get(valueOf(earlier))));
    }
  }
  return verdictOn('map reads', unwritten.concat(vanished), [
    ...extent(unwritten.length, reads, 'reads', 'returned values that had not been written', 'never written'),
    ...extent(vanished.length, reads, 'reads', 'missed a key that had not been deleted', 'vanished key'),
  ]);
}

const NOTHING = print(null);

/** Returns the value that the key has after this operation, as a string. */
const valueOf = ({ f, input, output }: Operation): string =>
  f === 'delete' ? NOTHING : print((f === 'read' ? output : input) ?? null);

const whoRead = (read: Operation): string =>
  `${subject(read)} read${keyPhrase(read)}${atTime(read.callTime)}`;

function neverWritten(read: Operation): Anomaly {
  const explanation = `${whoRead(read)} and got ${valueOf(read)}, but no write of that value could have taken effect by then.`;
  return { ...anomaly('never written', [read], explanation), impossible: read.id };
}

function vanishedKey(read: Operation, earlier: Operation, write = earlier): Anomaly {
  const had = `${earlier.node ?? 'its node'} had ${earlier.f === 'read' ? 'returned' : 'acknowledged'} ${valueOf(earlier)}${atTime(earlier.returnTime)}`;
  const explanation = `${whoRead(read)} and got null, although ${had}, and no client had deleted the key.`;
  return { ...anomaly('vanished key', [write, earlier, read], explanation), impossible: read.id };
}
