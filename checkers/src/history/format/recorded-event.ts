import type { HistoryEvent, Key, Mark } from '../../history.ts';
import type { Position } from './malformed.ts';

/** An event as recorded in a file, together with its position there. Any field may be missing or invalid. */
export interface RecordedEvent extends Position {
  readonly index?: unknown;
  readonly time?: unknown;
  readonly process: unknown;
  readonly session?: unknown;
  readonly type: unknown;
  readonly f: unknown;
  readonly key?: unknown;
  readonly value: unknown;
  readonly node?: unknown;
  readonly error?: unknown;
  readonly forms?: unknown;
  /** Whether a compare-and-set failed because the register held a different value. */
  readonly refused?: unknown;
  /** For an `assign` operation, whether the consumer starts reading its assigned logs from the beginning. */
  readonly fromBeginning?: unknown;
  /** The names of any additional fields in the event, that is, fields that the file format does not define. */
  readonly otherFields?: readonly string[];
  /** The timestamp that a logger wrote before the event, in ms. */
  readonly logged?: number;
}

/**
 * A callback that receives an event and returns whether to continue. `progress.scale` is the size of the file divided
 * by the size of the part read so far.
 */
export type VisitEvent = (event: RecordedEvent, progress: { readonly scale: number }) => boolean;

/**
 * A shortcut for the events that make up nearly all of a long history, which saves creating two objects for each. Such
 * an event is a call or a successful completion by a numbered client. It has an index, a time in nanoseconds, no other
 * fields than these arguments, and needs no translation. If the shortcut returns `false`, it has not added the event,
 * and the caller must pass it to {@link VisitEvent}.
 */
export type AddOrdinaryEvent = (
  index: number,
  time: number,
  process: number,
  isCall: boolean,
  f: string,
  key: Key | undefined,
  value: unknown,
  node: string | undefined,
) => boolean;

/** Converts the raw events of a file format into history events and annotations. */
export interface Translator {
  /**
   * Translates one event, whose position in the history is `index`. Throws a `MalformedHistory` if the event cannot be
   * interpreted.
   */
  translate(event: RecordedEvent, index: number, time: number): HistoryEvent | Mark;
}
