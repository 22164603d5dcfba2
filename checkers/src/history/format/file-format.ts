import type { Operations } from '../../history.ts';
import type { Tabulated } from '../tabulate.ts';
import type { IgnoredFields } from './ignored-fields.ts';
import type { Position } from './malformed.ts';
import type { Torn } from './lines.ts';
import type { Semantics } from './semantics.ts';
import type { Source } from './source.ts';

/**
 * A format of history files. It only parses: it passes its events to `fromEvents`, or its operations to
 * `fromOperations`, which order them and fill the table.
 */
export interface FileFormat {
  /** Whether a file has this format. `beginning` is its first 4 kB. */
  readonly matches: (beginning: string, source: Source) => boolean;
  /** Whether the format leaves the initial value of registers open, so that `initial` applies. */
  readonly takesInitial: boolean;
  /** The fields of an operation that it reads, for the warning about other ones. */
  readonly fields?: readonly string[];
  readonly read: (source: Source, options: FormatOptions) => ReadHistory;
}

export interface FormatOptions extends Partial<Semantics> {
  /** The name of the file in error messages. */
  readonly file: string;
  /**
   * Whether values in Jepsen's events are pairs of a key and a value. Default: detected, from reads and other
   * operations without input that are invoked with `[key nil]`.
   */
  readonly keyed?: boolean;
  /** The initial value of registers. It is read as `null`, like nil. Default: nil. */
  readonly initial?: unknown;
  /** Receives what the file says about operations and the history does not keep. */
  readonly ignored?: IgnoredFields;
  /** Called with the index of each event and its position in the file. If an index occurs again, the last call is right. */
  readonly onEvent?: (index: number, position: Position) => void;
}

export interface ReadHistory<Ops extends Operations = Operations> extends Tabulated<Ops> {
  readonly torn?: Torn;
  /** The names of clients whose process is no number in the file. */
  readonly clients?: ReadonlyMap<number, string>;
  /**
   * What the positions of events are: numbers of events, or lines of a file that does not number its events.
   * Default: events.
   */
  readonly countedIn?: 'events' | 'lines';
}
