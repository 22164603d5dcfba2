import type { HistoryEvent, Mark } from '../../history.ts';
import type { Position } from './malformed.ts';

/** An event as its file has it, with its position there. Any field may be missing or wrong. */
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
  /** Whether a failed compare-and-set found another value. */
  readonly refused?: unknown;
  /** Whether a consumer that is assigned logs begins with their first entries. */
  readonly fromBeginning?: unknown;
  /** The names of its fields that the format does not define. */
  readonly otherFields?: readonly string[];
  /** When a logger wrote it, in ms. */
  readonly logged?: number;
}

/** Receives an event, and the number of times that the file is longer than its lines so far. Returns whether to go on. */
export type VisitEvent = (event: RecordedEvent, progress: { readonly scale: number }) => boolean;

/** Gives the events of a format their meaning. */
export interface Translator {
  /** `index` is the position of the event in the history. Throws a `MalformedHistory` if it has no meaning. */
  translate(event: RecordedEvent, index: number, time: number): HistoryEvent | Mark;
}
