import type { Anomaly, History, Operation } from 'knossos-js';
import {
  atTime,
  clientName,
  decode,
  keyPhrase,
  print,
  rowsByKey,
  writeOf,
  phrase,
  asAnswer,
  explained,
} from 'knossos-js/authoring';
import { OK } from 'knossos-js/results';
import { plural } from './operation-phrases.ts';
import { phaseAnnotation, type Annotation } from '../record/annotations.ts';

export interface LostWrites {
  /** The IDs of the writes and compare-and-sets that were lost. */
  readonly lost: readonly number[];
  /** The number of writes and compare-and-sets that were acknowledged. */
  readonly acknowledged: number;
  /**
   * An example of a lost write, together with the first read that shows the loss. That read and all subsequent reads
   * returned values older than the write. The field is undefined if no write was lost.
   */
  readonly example: Anomaly | undefined;
}

/**
 * Finds the acknowledged register writes that were lost permanently.
 *
 * ```
 * write 49  |──|                         final phase
 * write 50        |──|                   │ n1  |─ read → 49 ─|
 * write 51              |──|             │ n2  |─ read → 49 ─|     50 and 51 are lost
 * ```
 *
 * A write is lost if its key was read through every node after all faults were healed, and every one of those reads
 * returned a value that is definitely older. A value is definitely older if it is the initial value, or if all writes
 * of it returned before this write was invoked. In addition, some read before the final phase, of any key, must have
 * returned a later write, which rules out a store that merely lags.
 *
 * A single stale node does not prove a loss, and neither does a history without a final phase. A write that was lost
 * and then overwritten cannot be distinguished from stale reads, so the count is a lower bound.
 *
 * The running time is linear in the history, plus one pass over a key's operations for each key with a loss and for
 * each compare-and-set in its example.
 */
export function lostWrites(history: History, annotations: readonly Annotation[]): LostWrites {
  const finalPhase = finalPhaseOf(annotations);
  const nodes = new Set<number>();
  for (let id = 0; id < history.length; id++)
    if (history.outcome[id] === OK) nodes.add(history.node[id] as number);
  const missing: { gone: Operation[]; reads: Operation[]; writes: Operation[] }[] = [];
  const keys = rowsByKey(history);
  let acknowledged = 0;
  const isUpdate = history.names.map((name) => UPDATES.includes(name));
  for (let id = 0; id < history.length; id++) {
    const f = history.f[id] as number;
    if (!isUpdate[f] || history.outcome[id] !== OK) continue;
    if (history.names[f] !== 'cas' || decode(history.output[id] as number, history.values) !== false)
      acknowledged++;
  }
  for (const { rows } of keys) {
    if ((history.call[rows.at(-1) as number] as number) <= finalPhase) continue;
    const { reads, writes } = accessesOf(history, rows);
    const finalReads = reads.filter(({ call }) => call > finalPhase);
    if (new Set(finalReads.map(({ node }) => node)).size < nodes.size) continue;
    const writtenUntil = lastReturns(writes);
    const newest = finalReads.reduce((latest, read) => Math.max(latest, writtenUntil(read)), -1);
    const gone = writes.filter((write) => write.call > newest && write.return < (finalReads[0]?.call ?? 0));
    if (gone.length > 0) missing.push({ gone, reads, writes });
  }
  const visible = missing.length === 0 ? -1 : lastVisible(history, keys, finalPhase);
  const isPassed = (write: Operation): boolean => write.return < visible;
  const lost = missing.flatMap(({ gone }) => gone.filter(isPassed).map(({ id }) => id));
  const examples = missing.flatMap(({ gone, reads, writes }) => {
    const first = gone.find(isPassed);
    return first ? exampleOf(first, reads, writes) : [];
  });
  // Prefer an example with few operations that lie close together, because that narrows down which fault caused the
  // loss.
  const span = ({ operations: ids }: Anomaly): number => (ids.at(-1) as number) - (ids[0] as number);
  const [example] = examples.toSorted(
    (a, b) => a.operations.length - b.operations.length || span(a) - span(b),
  );
  return { lost, acknowledged, example };
}

/** Returns the successful reads among the given operations, and the updates that may have taken effect. */
function accessesOf(history: History, rows: Int32Array): { reads: Operation[]; writes: Operation[] } {
  const operations = Array.from(rows, (row) => history.operation(row));
  return {
    reads: operations.filter(({ f, outcome }) => f === 'read' && outcome === 'ok'),
    writes: operations.filter(mayHaveWritten),
  };
}

/**
 * Returns the index in the history of the most recent invocation of a visible write, or −1. A write is visible if its
 * value was definitely read before the final phase.
 */
function lastVisible(history: History, keys: readonly { rows: Int32Array }[], finalPhase: number): number {
  let visible = -1;
  for (const { rows } of keys) {
    const { reads, writes } = accessesOf(history, rows);
    const firstCalls = new Map(writes.toReversed().map((write) => [valueOf(write), write.call]));
    for (const read of reads)
      if (read.return < finalPhase)
        visible = Math.max(visible, firstCalls.get(print(read.output ?? null)) ?? -1);
  }
  return visible;
}

/**
 * Returns whether two reads in the final phase returned different elements for the same set or list. Takes time linear
 * in the size of the history and of those reads.
 */
export function finalReadsDiffer(history: History, annotations: readonly Annotation[]): boolean {
  const finalPhase = finalPhaseOf(annotations);
  const contents = new Map<unknown, string>();
  for (const { f, key, output, outcome, call } of history) {
    if (call < finalPhase || outcome !== 'ok' || !Array.isArray(output)) continue;
    for (const [step, of, value] of (f === 'txn' ? output : [[f, key, output]]) as unknown[][]) {
      if (step !== 'r' && step !== 'read') continue;
      const elements = [value ?? []].flat().map(print).toSorted().join();
      if ((contents.get(of) ?? elements) !== elements) return true;
      contents.set(of, elements);
    }
  }
  return false;
}

const finalPhaseOf = (annotations: readonly Annotation[]): number =>
  phaseAnnotation(annotations, 'final')?.index ?? Infinity;

const UPDATES = ['write', 'delete', 'cas'];

const mayHaveWritten = ({ f, outcome, output }: Operation): boolean =>
  outcome !== 'fail' && UPDATES.includes(f) && (f !== 'cas' || output !== false);

const operands = ({ input }: Operation): readonly unknown[] => (Array.isArray(input) ? input : []);
const valueOf = (write: Operation): string => print(write.f === 'cas' ? operands(write)[1] : write.input);

/**
 * Returns a function that takes a read, finds the writes of the value that it read, and returns the position in the
 * history at which the last of them completed. The position is −1 for the initial value, and `Infinity` if the value
 * was never written or one of its writes received no response.
 */
function lastReturns(writes: readonly Operation[]): (read: Operation) => number {
  const returns = new Map([[print(null), -1]]);
  for (const write of writes)
    returns.set(valueOf(write), Math.max(returns.get(valueOf(write)) ?? -1, write.return));
  return ({ output }) => returns.get(print(output ?? null)) ?? Infinity;
}

/**
 * Builds an example of a lost write. From some point on, all reads returned values older than the lost write. The
 * example shows the lost write and the first of those reads. It also shows the writes that produced the values that
 * these operations observed.
 */
function exampleOf(lost: Operation, reads: readonly Operation[], writes: readonly Operation[]): Anomaly {
  const writtenUntil = lastReturns(writes);
  const first = reads.findLastIndex((read) => read.call < lost.return || writtenUntil(read) > lost.call) + 1;
  const read = reads[first] as Operation;
  const shown = new Set([lost, read]);
  // Iterating over a Set also visits the entries that are added during the loop.
  for (const operation of shown) {
    if (operation.f === 'write' || operation.f === 'delete') continue;
    const seen = print(operation.f === 'cas' ? operands(operation)[0] : (operation.output ?? null));
    const source = writes.findLast((write) => write.call < operation.return && valueOf(write) === seen);
    if (source) shown.add(source);
  }
  const others = reads.length - first - 1;
  const later = others === 0 ? 'no read followed' : `${plural(others, 'later read')} also got older values`;
  return {
    kind: 'lost write',
    key: lost.key,
    operations: [...shown].map(({ id }) => id).toSorted((a, b) => a - b),
    ...explained(
      phrase`The ${writeOf(lost, valueOf(lost))}${keyPhrase(lost, 'on')} was acknowledged${atTime(lost.returnTime)}, but ${clientName(read)} got ${asAnswer(print(read.output ?? null))}${atTime(read.callTime)}, and ${later}. In the end, no node returned it or anything newer.`,
    ),
  };
}
