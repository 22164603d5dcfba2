import { OK } from '../outcome-codes.ts';
import { add } from '../tabulate.ts';
import type { ValueEncoder } from '../values.ts';
import { isNemesis, type Clients } from './clients.ts';
import { inOrder, isIndex, LateCalls, LineOrder, type Moment } from './event-order.ts';
import type { FormatOptions, ReadHistory } from './file-format.ts';
import { FileTable } from './file-table.ts';
import type { Torn } from './lines.ts';
import { MalformedHistory, type Position } from './malformed.ts';
import { addMissingCalls } from './missing-calls.ts';
import type { AddOrdinaryEvent, RecordedEvent, Translator, VisitEvent } from './recorded-event.ts';
import { RunClock } from './run-clock.ts';

/** A file that records calls and returns as separate events. */
export interface EventFile {
  /**
   * Visits the events in file order. If an `encoder` is given, it may be used to encode the steps of transactions. If
   * `addOrdinary` is given, it may be used instead of `visit`.
   */
  readonly each: (
    visit: VisitEvent,
    encoder?: ValueEncoder,
    addOrdinary?: AddOrdinaryEvent,
  ) => Torn | undefined;
  /**
   * Creates a translator, which converts the file's raw events into history events. It receives them in the order in
   * which they happened.
   */
  readonly translator: (clients: Clients) => Translator;
  /** Whether events without an index are identified by their line numbers. Otherwise, they are numbered from 0. */
  readonly hasLines: boolean;
}

/**
 * Builds a history from a file of events. If the events are in order, they go straight into the table in linear time,
 * so the file may be larger than memory. Otherwise, they are read again and sorted in memory (see {@link inOrder} and
 * {@link addMissingCalls}).
 */
export function fromEvents(events: EventFile, options: FormatOptions): ReadHistory {
  return inOrderOfFile(events, options) ?? sorted(events, options);
}

/**
 * Builds the history in a single pass. Returns `undefined` if the events are out of order or the file records no calls.
 */
function inOrderOfFile(events: EventFile, options: FormatOptions): ReadHistory | undefined {
  const table = new EventTable(events, options);
  const { builder } = table;
  const order = new FileOrder(events.hasLines);
  let [isInOrder, hasCall, isSampled] = [true, false, false];
  /**
   * The first error found. It is thrown only if all events in the file turn out to be in order, because otherwise the
   * error might disappear once they are sorted.
   */
  let problem: MalformedHistory | undefined;
  const addOrdinary: AddOrdinaryEvent = (index, time, process, isCall, f, key, value, node) => {
    // The first events take the long way, which determines how the file is numbered and estimates its length.
    if (!isSampled || problem || !order.isNext(index)) return false;
    const at = node === undefined ? -1 : builder.nodes.indexOf(node);
    const name = builder.names.indexOf(f);
    const code = builder.encoder.encode(value);
    const rejection = isCall
      ? builder.callOf(
          index,
          time,
          process,
          name,
          key === undefined ? -1 : builder.keys.indexOf(key),
          code,
          at,
        )
      : builder.endOf(index, time, process, name, OK, code, -1, at, key);
    if (rejection === undefined) order.advance({ index, time, process, isCall });
    return rejection === undefined;
  };
  const visit: VisitEvent = (event, progress) => {
    const time = table.clock.read(event.time);
    const index = order.place(event, time);
    if (index === undefined) return (isInOrder = false);
    hasCall ||= event.type === 'invoke';
    if (problem) return true;
    try {
      table.add(event, index, time);
    } catch (error) {
      if (!(error instanceof MalformedHistory)) throw error;
      problem = error;
    }
    if (builder.hasSample) builder.expectMore(progress.scale);
    isSampled ||= builder.hasSample;
    return true;
  };
  const torn = events.each(visit, builder.encoder, options.onEvent ? undefined : addOrdinary);
  if (!isInOrder || order.isDoubtful || order.late.wereWrittenWithReturns || (problem && !hasCall))
    return undefined;
  if (problem) throw problem;
  return table.finish(torn, order.countedIn);
}

/** The maximum number of events that are sorted in memory. Each takes about 300 bytes. */
const SORTED_MAX = 10_000_000;

function sorted(events: EventFile, options: FormatOptions): ReadHistory {
  const malformed = ({ line, column }: Position, expected: string, found?: string): MalformedHistory =>
    new MalformedHistory({ file: options.file, line, column }, expected, found);
  const recorded: RecordedEvent[] = [];
  const torn = events.each((event) => {
    if (recorded.push(event) <= SORTED_MAX) return true;
    throw malformed(
      event,
      'events in order, one per line, because the file has more than 10 million events; sort its lines',
    );
  });
  const clock = new RunClock();
  const { events: ordered, by } = inOrder(
    recorded,
    ({ index, time, logged, process, type }) => ({
      index,
      time: logged ?? clock.read(time),
      process,
      isCall: type === 'invoke',
    }),
    malformed,
  );
  const all = addMissingCalls(ordered);
  const byIndex = all === ordered && by === 'index';
  const byLine =
    all === ordered &&
    by === 'line' &&
    events.hasLines &&
    all.every(({ line }, i) => i === 0 || line > all[i - 1].line);
  const table = new EventTable(events, options);
  for (const [i, event] of all.entries())
    table.add(
      event,
      byIndex ? (event.index as number) : byLine ? event.line : i,
      table.clock.read(event.time),
    );
  return table.finish(torn, byLine ? 'lines' : 'events');
}

class EventTable extends FileTable {
  readonly clock = new RunClock();
  readonly #translator: Translator;
  readonly #options: FormatOptions;
  #hasSessions = false;

  constructor(events: EventFile, options: FormatOptions) {
    super();
    this.builder.nameOfProcess = (process) => this.clients.nameOf(process);
    this.#translator = events.translator(this.clients);
    this.#options = options;
  }

  /**
   * Adds an event to the table. Throws a {@link MalformedHistory} if the event is invalid at this point in the history.
   */
  add(recorded: RecordedEvent, index: number, time: number): void {
    const event = this.#translator.translate(recorded, index, time);
    if (event.type === 'mark') return void this.marks.push(event);
    const { onEvent, ignored } = this.#options;
    onEvent?.(index, recorded);
    if (recorded.otherFields?.length) ignored?.add(recorded.otherFields, recorded.line);
    if (recorded.type === 'ok' && recorded.error)
      ignored?.note(
        'ignored the field "error" of an operation that completed with the type ok. ' +
          'If the operation did not succeed, its type must be fail or info',
      );
    this.#hasSessions ||= event.session !== undefined;
    const problem = add(this.builder, event);
    if (problem !== undefined)
      throw new MalformedHistory(
        { file: this.#options.file, line: recorded.line, column: recorded.column },
        `an event that is valid at this point (${problem})`,
      );
  }

  override finish(torn: Torn | undefined, countedIn?: ReadHistory['countedIn']): ReadHistory {
    const read = super.finish(torn, countedIn);
    const { ignored } = this.#options;
    if (this.#hasSessions && read.history.session === read.history.process)
      ignored?.note(
        'ignored the field "session", because it is missing from an operation or two ' +
          'operations of one session overlap. Each process is treated as one session',
      );
    if (this.builder.hasConflictingKeys)
      ignored?.note('a completion has a different key than its call. The key of the call is used');
    return read;
  }
}

/**
 * Assigns each event its index in the history while a file is being read in a single pass. It also detects events that
 * are out of order, in which case {@link inOrder} has to sort the file's events.
 */
class FileOrder extends LineOrder {
  readonly late = new LateCalls();
  readonly #hasLines: boolean;
  /** Whether the file's events carry their own indexes, as determined from the first event. */
  #isNumbered: boolean | undefined;
  #last = -1;

  constructor(hasLines: boolean) {
    super();
    this.#hasLines = hasLines;
  }

  get countedIn(): 'events' | 'lines' {
    return this.#isNumbered === false && this.#hasLines ? 'lines' : 'events';
  }

  /**
   * Assigns an index in the history to the next event in the file. Returns `undefined` if that event is out of order.
   */
  place({ index: own, line, logged, process, type }: RecordedEvent, time: number): number | undefined {
    this.#isNumbered ??= isIndex(own);
    const index = this.#isNumbered ? own : this.#hasLines ? line : this.#last + 1;
    const isLater = isIndex(index) && index > this.#last;
    // Annotations and nemesis events may be out of order, because no verdict depends on their position.
    if (type === 'mark' || isNemesis(process)) {
      if (isLater && !this.#isNumbered) this.#last = index;
      return isIndex(index) ? index : Math.max(0, this.#last);
    }
    if (!isLater) return undefined;
    const moment = { index, time: logged ?? time, process, isCall: type === 'invoke' };
    this.advance(moment);
    return this.#isNumbered || this.add(moment) ? index : undefined;
  }

  /** Returns whether the file's events carry their own indexes, and the next event may have this one. */
  isNext(index: number): boolean {
    return this.#isNumbered === true && index > this.#last && isIndex(index);
  }

  /** Records an event of a client that is in order. */
  advance(moment: Moment & { readonly index: number }): void {
    this.#last = moment.index;
    this.late.add(moment);
  }
}
