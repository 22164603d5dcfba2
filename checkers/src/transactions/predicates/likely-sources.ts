import { print } from '../../linearizable/models/print.ts';
import { matches, type Predicate, type RowTransaction } from './steps.ts';

/**
 * A function that reports why a step of a transaction did not find a row. If a write had removed the row, it returns
 * that write's placeholder value (see {@link goneBy}). If the row did not exist yet, it returns `undefined`.
 */
export type Sources = (
  reader: RowTransaction,
  step: number,
  row: string,
  predicate: Predicate,
) => string | undefined;

/**
 * Returns the placeholder value that a row holds after a transaction has deleted it, or has changed it so that it no
 * longer matches a predicate.
 */
export const goneBy = (transaction: number): string => `gone by T${transaction}`;

/**
 * Guesses why a row was missing. It blames the last update or delete that the reader is known to have seen. A reader is
 * known to have seen a change if it made the change itself, or if it saw another write of the same transaction. The
 * `predicates` workload inserts a row along with every update and delete, so for that workload the guess is always
 * right.
 */
export function likelySources(all: readonly RowTransaction[]): Sources {
  const changes = Map.groupBy(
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

/**
 * Returns whether `reader` saw one of the writes of `writer`. If the step is a select, only its own result counts,
 * because two selects in one transaction may see different states.
 */
function hasSeen(reader: RowTransaction, step: number, writer: RowTransaction): boolean {
  const reads = reader.steps[step][0] === 'rp' ? [reader.steps[step]] : reader.steps;
  return writer.steps.some(
    ([f, row, value]) =>
      (f === 'insert' || f === 'w') && reads.some(([g, , found]) => g === 'rp' && found?.[row] === value),
  );
}
