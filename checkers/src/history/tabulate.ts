import type {
  AnyHistory,
  History,
  HistoryEvent,
  Mark,
  Operations,
  PlainEvent,
  UntypedOperations,
} from '../history.ts';
import { TableBuilder } from './builder.ts';
import { OK } from './outcome-codes.ts';
import { OUTCOMES } from './table.ts';

/** A history together with the annotations of its run. */
export interface Tabulated<Ops extends Operations = Operations> {
  readonly history: History<Ops>;
  readonly marks: readonly Mark[];
}

/**
 * Converts events into a table with one row per operation, in linear time.
 *
 * A process has at most one pending operation. After an `info`, a late response may still complete that operation with
 * `ok` or `fail`. Alternatively, the process may invoke another operation, since not all tools retire such processes as
 * Jepsen and Labrys do.
 *
 * Indexes must increase, and default to the positions of the events. If an event violates these rules, this function
 * throws an `Error` that identifies the event.
 */
export function tabulate<Ops extends Operations = UntypedOperations>(
  events: Iterable<PlainEvent<NoInfer<Ops>> | Mark>,
): Tabulated<Ops> {
  const builder = new TableBuilder<Ops>();
  const marks: Mark[] = [];
  let position = -1;
  for (const event of events) {
    position++;
    if (event?.type === 'mark') {
      marks.push(event as Mark);
      continue;
    }
    const problem =
      findMisspelling(event) ??
      add(builder, {
        ...event,
        index: event.index ?? position,
        time: event.time ?? NaN,
      } as HistoryEvent<Ops>);
    if (problem !== undefined) throw new Error(`event ${event?.index ?? position}: ${problem}`);
  }
  return { history: builder.finish(), marks };
}

/** Converts events into a history table. A table is returned unchanged. */
export function historyOf(events: AnyHistory): History {
  if (typeof events !== 'object' || typeof events?.[Symbol.iterator] !== 'function')
    throw new TypeError('the history must be an array of events, or the `history` of readHistory(text)');
  return 'byKey' in events ? events : tabulate(events).history;
}

const FIELDS = ['process', 'session', 'type', 'f', 'key', 'value', 'index', 'time', 'node', 'error'];

/**
 * Returns an error message if an event has an unknown or invalid field. Unknown fields are not ignored, because a
 * misspelled `key` or `value` would change the verdict.
 */
function findMisspelling(
  event: Partial<Record<'process' | 'f', unknown>> & { type: string },
): string | undefined {
  if (typeof event !== 'object' || event === null) return `it is ${String(event)}, but must be an object`;
  const unknown = Object.keys(event).find((field) => !FIELDS.includes(field));
  if (unknown !== undefined) return `it has the field ${unknown}, but events have only ${FIELDS.join(', ')}`;
  const { process, f } = event;
  if (typeof process !== 'number' || process !== (process | 0))
    return `its process is ${String(process)}, but must be a 32-bit integer, the number of the client`;
  return typeof f === 'string' ? undefined : `its f is ${String(f)}, but must be the name of the operation`;
}

/** Adds one event to the table. Returns an error message if the event is invalid, and `undefined` otherwise. */
export function add<Ops extends Operations>(
  builder: TableBuilder<Ops>,
  event: HistoryEvent<Ops>,
): string | undefined {
  const { index, time, process, key, error } = event;
  const session = event.session === ((event.session as number) | 0) ? event.session : undefined;
  const node = event.node === undefined ? -1 : builder.nodes.indexOf(event.node);
  const f = builder.names.indexOf(event.f as keyof Ops & string);
  const code = builder.encoder.encode(event.value);
  if (event.type === 'invoke') {
    const keyNumber = key === undefined ? -1 : builder.keys.indexOf(key);
    return builder.callOf(index, time, process, f, keyNumber, code, node, session);
  }
  const outcome = event.type === 'ok' ? OK : OUTCOMES.indexOf(event.type);
  if (outcome < 0) return `its type is ${event.type}, but must be invoke, ok, fail or info`;
  // A second `info` for the same operation only changes its session.
  if (session !== undefined && builder.moveToSession(process, session) && event.type === 'info')
    return undefined;
  return builder.endOf(
    index,
    time,
    process,
    f,
    outcome,
    code,
    error === undefined ? -1 : builder.errors.indexOf(error),
    node,
    key,
  );
}
