import type { Operations } from '../../history.ts';
import type { Tabulated } from '../tabulate.ts';
import type { IgnoredFields } from './ignored-fields.ts';
import type { Position } from './malformed.ts';
import type { Torn } from './lines.ts';
import type { Semantics } from './semantics.ts';
import type { Source } from './source.ts';

/**
 * A file format for histories. A format is responsible only for parsing. It passes its events to `fromEvents`, or its
 * operations to `fromOperations`, and those functions sort them and build the history.
 */
export interface FileFormat {
  /** Returns whether a file is in this format. `beginning` holds the file's first 4 kB. */
  readonly matches: (beginning: string, source: Source) => boolean;
  /** Whether the format leaves the initial value of registers unspecified, so that the option `initial` applies. */
  readonly takesInitial: boolean;
  /**
   * The fields that this format reads from each operation. If a file has other fields, the warning about them includes
   * this list.
   */
  readonly fields?: readonly string[];
  readonly read: (source: Source, options: FormatOptions) => ReadHistory;
}

export interface FormatOptions extends Partial<Semantics> {
  /** The file name to use in error messages. */
  readonly file: string;
  /**
   * Whether the values in Jepsen's events are key-value pairs. By default, this is detected from the operations that
   * take no input, such as reads. The values are pairs if those operations are invoked with `[key nil]`.
   */
  readonly keyed?: boolean;
  /**
   * The initial value of registers, which is nil by default. Wherever the file contains this value or nil, the history
   * contains `null`.
   */
  readonly initial?: unknown;
  /**
   * Collects the names of fields that appear in the file but are omitted from the history, so that the user can be
   * warned about them.
   */
  readonly ignored?: IgnoredFields;
  /**
   * Called with the index of each event and its position in the file. If it is called more than once for an index, the
   * last position is the correct one.
   */
  readonly onEvent?: (index: number, position: Position) => void;
}

/** The forms that a process used for an operation. See {@link HistoryEvent.forms}. */
export interface RecordedForms {
  readonly process: number;
  readonly names: readonly string[];
}

export interface ReadHistory<Ops extends Operations = Operations> extends Tabulated<Ops> {
  readonly torn?: Torn;
  /** Maps the index of each event that has forms to these forms. It is absent if no event has any. */
  readonly forms?: ReadonlyMap<number, RecordedForms>;
  /** Maps a client's number to its name. It includes only the clients that the file identifies by name. */
  readonly clients?: ReadonlyMap<number, string>;
  /**
   * Whether the history identifies its events by event number (the default) or by line number. Line numbers are used
   * for files that do not number their events.
   */
  readonly countedIn?: 'events' | 'lines';
}
