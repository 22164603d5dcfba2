import type { History, HistoryEvent, Mark, Operations, UntypedOperations } from '../history.ts';
import { TableBuilder } from './builder.ts';
import { OUTCOMES } from './table.ts';

/** A history and the marks of its run. */
export interface Tabulated<Ops extends Operations = Operations> {
  readonly history: History<Ops>;
  readonly marks: readonly Mark[];
}

/**
 * Converts events into a table with one row per operation.
 *
 * A process has at most one pending operation. After an `info`, an `ok` or `fail` may still complete it, if the
 * answer came late. Otherwise the process may invoke another one; Jepsen and Labrys retire such processes, other
 * tools do not. Indexes must increase. Throws an `Error` that names the event if these rules
 * are broken. Linear.
 */
export function tabulate(events: Iterable<HistoryEvent | Mark>): Tabulated<UntypedOperations>;
export function tabulate<Ops extends Operations>(events: Iterable<HistoryEvent<Ops> | Mark>): Tabulated<Ops>;
export function tabulate<Ops extends Operations>(events: Iterable<HistoryEvent<Ops> | Mark>): Tabulated<Ops> {
  const builder = new TableBuilder<Ops>();
  const marks: Mark[] = [];
  for (const event of events) {
    if (event.type === 'mark') {
      marks.push(event);
      continue;
    }
    const problem = add(builder, event);
    if (problem !== undefined) throw new Error(`event ${event.index}: ${problem}`);
  }
  return { history: builder.finish(), marks };
}

/** Adds one event. Returns why it is invalid, or `undefined`. */
export function add<Ops extends Operations>(
  builder: TableBuilder<Ops>,
  event: HistoryEvent<Ops>,
): string | undefined {
  const { index, time, process, key, node, error } = event;
  const f = builder.names.indexOf(event.f as keyof Ops & string);
  const code = builder.encoder.encode(event.value);
  if (event.type === 'invoke') {
    const keyNumber = key === undefined ? -1 : builder.keys.indexOf(key);
    return builder.callOf(
      index,
      time,
      process,
      f,
      keyNumber,
      code,
      node === undefined ? -1 : builder.nodes.indexOf(node),
    );
  }
  const outcome = OUTCOMES.indexOf(event.type);
  if (outcome < 0) return `its type is ${event.type}, but must be invoke, ok, fail or info`;
  return builder.endOf(
    index,
    time,
    process,
    f,
    outcome,
    code,
    error === undefined ? -1 : builder.errors.indexOf(error),
  );
}
