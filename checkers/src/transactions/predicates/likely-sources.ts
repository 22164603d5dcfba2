import { print } from '../../linearizable/models/print.ts';
import { groupBy } from '../../tools/groups.ts';
import { matches, type Predicate, type RowTransaction } from './steps.ts';

/** Why a step of a transaction did not find a row: {@link goneBy} a write, or `undefined` if the row was not there yet. */
export type Sources = (
  reader: RowTransaction,
  step: number,
  row: string,
  predicate: Predicate,
) => string | undefined;

/** What a row holds after a transaction has deleted it, or has given it a value that does not match. */
export const goneBy = (transaction: number): string => `gone by T${transaction}`;

/**
 * Guesses that a row was missing because of the last update or delete whose transaction the reader has seen: its own one, or
 * one of which it read another write. The workload `predicates` inserts a row with each of them, so that this is always right.
 */
export function likelySources(all: readonly RowTransaction[]): Sources {
  const changes = groupBy(
    all.flatMap((writer) =>
      writer.steps.flatMap(([f, row, value], step) =>
        (f === 'w' || f === 'delete') && writer.operation.outcome !== 'fail'
          ? { writer, step, row, value }
          : [],
      ),
    ),
    ({ writer, row }) => print([writer.operation.key ?? null, String(row)]),
  );
  return (reader, step, row, predicate) => {
    const change = changes
      .get(print([reader.operation.key ?? null, row]))
      ?.findLast(
        ({ writer, step: at, value }) =>
          !matches(predicate, value) && (writer === reader ? at < step : hasSeen(reader, step, writer)),
      );
    return change && goneBy(change.writer.operation.id);
  };
}

/** A select speaks for itself, because two selects of one transaction may see different states. */
function hasSeen(reader: RowTransaction, step: number, writer: RowTransaction): boolean {
  const reads = reader.steps[step][0] === 'rp' ? [reader.steps[step]] : reader.steps;
  return writer.steps.some(
    ([f, row, value]) =>
      (f === 'insert' || f === 'w') && reads.some(([g, , found]) => g === 'rp' && found?.[row] === value),
  );
}
