import type { Anomaly } from '../../checker.ts';
import type { History, Operation } from '../../history.ts';
import { OK } from '../../history/outcome-codes.ts';
import { canonical } from '../../history/values.ts';
import { print } from '../../linearizable/models/print.ts';
import { atTime, clientName, joinNames, keyPhrase } from '../../phrases.ts';
import { anomaly } from '../../verdict-from.ts';
import { updateValue, valueOf } from './contents.ts';
import { findOverwriting, type Overwriting } from './overwritten.ts';
import { replicaOf, type Replicas } from './replicas.ts';

/**
 * Finds incorrect final values of a register. A final value is incorrect if no client wrote it, or if an update had
 * seen the value and then overwrote or deleted it.
 */
export function registerAnomalies(history: History, replicas: Replicas): Anomaly[] {
  const { updates, allReads, finalReads, lastUpdate } = replicas;
  const returned = (row: number): string => canonical(valueOf(history, row));
  const written = updates.map((row) => canonical(updateValue(history, row)));
  return [...Map.groupBy(finalReads.values(), returned)].flatMap(([value, rows]) => {
    const isInitial = value === 'null';
    const writes = updates.filter((_, i) => written[i] === value);
    const others = updates.filter((row, i) => written[i] !== value && history.outcome[row] === OK);
    const reads = rows.map((row) => history.operation(row));
    const nodes = joinNames(rows.map((row) => replicaOf(history, row)));
    const end = `In the end, ${nodes} had ${isInitial ? 'no value' : print(reads[0].output)}${keyPhrase(reads[0], 'in')}`;
    if (writes.length === 0 && !isInitial)
      return anomaly(
        'unexpected',
        [history.operation(lastUpdate), ...reads],
        `${end}, which no client had written.`,
      );
    const overwriting =
      findOverwriting(history, {
        writes,
        reads: allReads.filter((row) => returned(row) === value),
        others,
        isInitial,
      }) ?? (writes.length === 1 && !isInitial ? swapped(history, writes, others, value) : undefined);
    if (!overwriting) return [];
    const isDeleted = updateValue(history, overwriting.by) === null;
    return overwritten(history, isDeleted ? 'resurrected' : 'lost', overwriting, reads, end);
  });
}

/**
 * Looks for a successful compare-and-set that replaced `value`. Such an operation must have seen the value, because it
 * could succeed only if the register held that value.
 */
function swapped(
  history: History,
  writes: readonly number[],
  others: readonly number[],
  value: string,
): Overwriting | undefined {
  const by = others.find((row) => {
    if (history.names[history.f[row]] !== 'cas') return false;
    return canonical((history.operation(row).input as readonly unknown[])[0]) === value;
  });
  return by === undefined ? undefined : { by, seen: writes };
}

/**
 * Builds the anomaly for an update that is missing from the final reads. `end` is the part of the explanation that says
 * what those reads returned instead.
 */
export function overwritten(
  history: History,
  kind: string,
  { by, seen }: Overwriting,
  finalReads: readonly Operation[],
  end: string,
): Anomaly {
  const update = history.operation(by);
  const known = seen.map((row) => history.operation(row));
  const last = known.at(-1);
  const where = update.node === undefined ? '' : ` by ${update.node}`;
  const how =
    last === undefined || update.f === 'cas'
      ? ''
      : last.f === 'read'
        ? ' The client had already read that value at that node.'
        : ` That update began after ${nameOf(last)} had been acknowledged by the same node.`;
  return {
    ...anomaly(
      kind,
      [...known, update, ...finalReads],
      `${end}, although ${nameOf(update)} was acknowledged${where}${atTime(update.returnTime)}.${how}`,
    ),
    impossible: finalReads[0].id,
  };
}

/** Returns the phrase for an update in an explanation, as in `client 2’s write of 5` or `client 2’s delete`. */
function nameOf(update: Operation): string {
  const { f, input = null } = update;
  const isDelete = f === 'delete' || (f === 'write' && input === null);
  return `${clientName(update)}’s ${isDelete ? 'delete' : `${f} of ${print(input)}`}`;
}
