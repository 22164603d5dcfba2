import { availableMemory } from '../available-memory.ts';
import type { History, Key, Operations } from '../history.ts';
import { sharedBuffer } from './packed-lists.ts';
import { NOTHING, NULL, ValueEncoder } from './values.ts';
import { NEVER, mapColumns, type Columns, historyWith } from './table.ts';
import { numberIn } from '../tools/groups.ts';
import { INFO, OK } from './outcome-codes.ts';

/**
 * The memory needed per operation, in bytes. The columns take 50 bytes, and the checker needs 2 more if the history has
 * many registers.
 */
const BYTES_PER_ROW = 52;
const SAMPLE_ROWS = 1000;
const SMALL_PROCESSES = 2 ** 16;
/** A dictionary with at most this many entries is searched from its beginning, which is faster than using a map. */
const FEW_ENTRIES = 8;

/** Thrown if a history does not fit in memory. */
export class HistoryTooLong extends Error {
  override readonly name = 'HistoryTooLong';

  constructor(operations: number, available: number) {
    const gigabytes = (bytes: number): string => (bytes / 1e9).toFixed(bytes < 1e10 ? 1 : 0);
    super(
      `the history has about ${Math.round(operations / 1e6)} million operations and needs ` +
        `${gigabytes(operations * BYTES_PER_ROW)} GB of memory, but only ${gigabytes(available)} GB is ` +
        'available; use a machine with more memory, or split the file by key and check each part',
    );
  }
}

/**
 * Builds a history table row by row, for the parsers of all formats. `callOf` begins a row and `endOf` completes it.
 * The methods take primitive values, so that adding a million rows allocates no objects.
 */
export class TableBuilder<Ops extends Operations = Operations> {
  readonly encoder: ValueEncoder = new ValueEncoder();
  readonly names: Dictionary<keyof Ops & string> = new Dictionary();
  readonly keys: Dictionary<Key> = new Dictionary();
  readonly nodes: Dictionary<string> = new Dictionary();
  readonly errors: Dictionary<string> = new Dictionary();
  /** Whether the completion of some operation specified a different key than its call. */
  hasConflictingKeys = false;
  /**
   * Returns the name by which messages refer to a process. The parser of a file format replaces this function if the
   * file uses names instead of numbers.
   */
  nameOfProcess: (process: number) => string = String;
  #length = 0;
  #columns = emptyColumns();
  /**
   * Maps each process to the index of its pending operation in the table, or to −1 if it has none. After an `info`
   * event, the value is `-2 - row`, so that a late response can still find the operation.
   */
  readonly #pending = new RowsByProcess();
  #last = -1;
  #expected = 1024;
  /** The number of operations that have a session. */
  #withSession = 0;
  /** For each process, the index of its most recent operation that has a session. */
  readonly #lastWithSession = new RowsByProcess();
  #redirectedReads: Record<number, { readonly call: number; readonly callTime: number }> | undefined;

  /**
   * Reserves space for about this many operations, so that the table's columns need not be copied as they grow. Unused
   * space takes no memory. Throws a {@link HistoryTooLong} if the operations would not fit in memory.
   */
  expect(rows: number): void {
    const available = availableMemory();
    if (available !== undefined && rows * BYTES_PER_ROW > available)
      throw new HistoryTooLong(rows, available);
    this.#expected = Math.max(1024, Math.ceil(rows));
  }

  /**
   * Whether the table has just reached `SAMPLE_ROWS` rows. That is enough to estimate the length of the whole history
   * and call {@link TableBuilder.expectMore}.
   */
  get hasSample(): boolean {
    return this.#length === SAMPLE_ROWS;
  }

  /**
   * Reserves space for the expected final size of the table, which is its current size multiplied by `times`. This
   * covers both the rows and the packed lists.
   */
  expectMore(times: number): void {
    // Reserve a little more than the estimate. A margin of 5 % is enough for the number of operations, which tends to
    // be overestimated: later lines of a file have more digits, so fewer lines fit in the remaining bytes. The lists in
    // the operations' values tend to grow during a run, so they need a larger margin.
    this.expect(1.05 * this.#length * times);
    this.encoder.lists.expect(1.2 * this.encoder.lists.length * times);
  }

  /**
   * Adds an invocation. `f`, `key` and `node` are indexes into their dictionaries, or −1 if absent. Returns an error
   * message if the event is invalid at this point, and `undefined` otherwise.
   */
  callOf(
    index: number,
    time: number,
    process: number,
    f: number,
    key: number,
    input: number,
    node: number,
    session?: number,
  ): string | undefined {
    if (this.#pending.get(process) >= 0)
      return `process ${this.nameOfProcess(process)} invokes ${this.names.entries[f]} before its previous operation has completed`;
    if (f > 255) return `${this.names.entries[f]} is the 257th operation name, and the limit is 256`;
    const problem = this.#checkIndex(index);
    if (problem !== undefined) return problem;
    const row = this.#addRow();
    const to = this.#columns;
    to.f[row] = f;
    to.process[row] = process;
    if (session !== undefined) this.#setSession(row, process, session);
    to.key[row] = key;
    to.outcome[row] = INFO;
    to.call[row] = index;
    to.return[row] = NEVER;
    to.input[row] = input;
    to.output[row] = NOTHING;
    to.node[row] = node;
    to.error[row] = -1;
    to.callTime[row] = time;
    to.returnTime[row] = Infinity;
    this.#pending.set(process, row);
    return undefined;
  }

  /**
   * Adds the completion of an operation. `outcome` is {@link OK}, `FAIL` or {@link INFO}. If a response arrived late,
   * an `ok` or `fail` may follow an `info` for the same operation.
   *
   * `node` is the node that responded, if it differs from the node that received the request. `key` is used only if the
   * call had no key. Returns an error message if the event is invalid at this point, and `undefined` otherwise.
   */
  endOf(
    index: number,
    time: number,
    process: number,
    f: number,
    outcome: number,
    output: number,
    error: number,
    node = -1,
    key?: Key,
  ): string | undefined {
    const pending = this.#pending.get(process);
    const row = pending < 0 && outcome !== INFO ? -2 - pending : pending;
    if (row < 0)
      return `process ${this.nameOfProcess(process)} completes ${this.names.entries[f]}, but has no pending operation`;
    const to = this.#columns;
    if (to.f[row] !== f)
      return `process ${this.nameOfProcess(process)} completes ${this.names.entries[f]}, but its pending operation is ${this.names.entries[to.f[row]]}`;
    const problem = this.#checkIndex(index);
    if (problem !== undefined) return problem;
    this.#pending.set(process, outcome === INFO ? -2 - row : -1);
    if (outcome !== INFO) to.return[row] = index;
    to.outcome[row] = outcome;
    // Treat a read without a result as a read of null, because many programs omit null when they print JSON.
    if (outcome === OK)
      to.output[row] = output === NOTHING && this.names.entries[f] === 'read' ? NULL : output;
    to.error[row] = error;
    const asked = to.node[row];
    if (node >= 0 && asked >= 0 && node !== asked && outcome === OK && this.names.entries[f] === 'read')
      (this.#redirectedReads ??= {})[asked] = { call: to.call[row], callTime: to.callTime[row] };
    if (node >= 0) to.node[row] = node;
    if (key !== undefined && to.key[row] < 0) to.key[row] = this.keys.indexOf(key);
    else if (key !== undefined && key !== this.keys.entries[to.key[row]]) this.hasConflictingKeys = true;
    to.returnTime[row] = time;
    return undefined;
  }

  /**
   * Moves the last operation of a process to another session. This is needed when a completion event specifies a
   * session. Returns true if the session changed and the operation had already ended with `info`.
   */
  moveToSession(process: number, session: number): boolean {
    const pending = this.#pending.get(process);
    const row = pending < 0 ? -2 - pending : pending;
    if (row < 0) return false;
    const isMoved = this.#columns.session[row] !== session;
    this.#setSession(row, process, session);
    return isMoved && pending < 0;
  }

  #setSession(row: number, process: number, session: number): void {
    this.#columns.session[row] = session;
    if (this.#lastWithSession.get(process) !== row) this.#withSession++;
    this.#lastWithSession.set(process, row);
  }

  /**
   * Adds a whole operation, that is, a call together with its completion. Operations must be added in the order of
   * their calls. They may overlap, even if they belong to the same process.
   */
  addOperation(
    row: Readonly<Record<Exclude<keyof Columns, 'session' | 'node' | 'error'>, number>>,
  ): string | undefined {
    const problem =
      this.callOf(row.call, row.callTime, row.process, row.f, row.key, row.input, -1) ??
      this.endOf(row.return, row.returnTime, row.process, row.f, row.outcome, row.output, -1);
    this.#last = row.call;
    return problem;
  }

  finish(): History<Ops> {
    // The columns are trimmed rather than copied, because touching newly allocated memory is slow. The unused rows were
    // never touched, so they occupy no physical memory.
    const columns = mapColumns(this.#columns, (column) => column.subarray(0, this.#length));
    if (this.#withSession < this.#length || hasOverlappingSession(columns)) columns.session = columns.process;
    return historyWith({
      length: this.#length,
      names: this.names.entries,
      keys: this.keys.entries,
      nodes: this.nodes.entries,
      errors: this.errors.entries,
      ...(this.#redirectedReads && { redirectedReads: this.#redirectedReads }),
      values: this.encoder.finish(),
      ...columns,
    });
  }

  /** Makes room for another row and returns its index. If the columns are full, they are replaced with larger ones. */
  #addRow(): number {
    if (this.#length === this.#columns.f.length) {
      const rows = Math.max(this.#length * 2, this.#expected);
      this.#columns = mapColumns(this.#columns, (column) => {
        // Allocate the column in shared memory if possible, so that it can be sent to workers without copying.
        const Type = column.constructor as new (buffer: ArrayBufferLike) => typeof column;
        const larger = new Type(sharedBuffer(rows * column.BYTES_PER_ELEMENT));
        larger.set(column);
        return larger;
      });
    }
    return this.#length++;
  }

  #checkIndex(index: number): string | undefined {
    if (!(index > this.#last)) return `index ${index} follows ${this.#last}, but indexes must increase`;
    if (index >= NEVER) return `index ${index} exceeds the maximum, ${NEVER - 1}`;
    this.#last = index;
    return undefined;
  }
}

/**
 * Returns whether some operation began before the previous operation of its session had ended. If so, the file's
 * session field must mean something other than what Labrys calls a session.
 */
function hasOverlappingSession({ session, call, return: returned }: Columns): boolean {
  const lastReturns = new Map<number, number>();
  return session.some((id, row) => {
    const lastReturn = lastReturns.get(id) ?? -1;
    lastReturns.set(id, returned[row]);
    return lastReturn !== NEVER && lastReturn > call[row];
  });
}

/** Maps each process to a row, which is −1 at first. Small process numbers index an array, which is faster than a map. */
class RowsByProcess {
  readonly #small: number[] = [];
  readonly #others = new Map<number, number>();

  get(process: number): number {
    if (process < 0 || process >= SMALL_PROCESSES) return this.#others.get(process) ?? -1;
    return process < this.#small.length ? this.#small[process] : -1;
  }

  set(process: number, row: number): void {
    if (process < 0 || process >= SMALL_PROCESSES) return void this.#others.set(process, row);
    while (this.#small.length < process) this.#small.push(-1);
    this.#small[process] = row;
  }
}

/** Numbers distinct names from 0 in order of first appearance. */
export class Dictionary<T extends string | number> {
  readonly entries: T[] = [];
  readonly #indexes = new Map<T, number>();

  indexOf(entry: T): number {
    const { entries } = this;
    if (entries.length <= FEW_ENTRIES)
      for (let index = 0; index < entries.length; index++) if (entries[index] === entry) return index;
    const index = numberIn(this.#indexes, entry);
    if (index === entries.length) entries.push(entry);
    return index;
  }
}

function emptyColumns(): Columns {
  return {
    f: new Uint8Array(),
    process: new Int32Array(),
    session: new Int32Array(),
    key: new Int32Array(),
    outcome: new Uint8Array(),
    call: new Int32Array(),
    return: new Int32Array(),
    callTime: new Float64Array(),
    returnTime: new Float64Array(),
    input: new Int32Array(),
    output: new Int32Array(),
    node: new Int32Array(),
    error: new Int32Array(),
  };
}
