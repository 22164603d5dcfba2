import type { Outcome } from '../../history.ts';
import { resized } from '../../tools/doubled.ts';
import { Dictionary } from '../builder.ts';
import { NEVER, OUTCOMES } from '../table.ts';
import { keyOf, type ValueEncoder } from '../values.ts';
import { eventsByPosition } from './events-by-position.ts';
import type { FormatOptions, ReadHistory } from './file-format.ts';
import { FileTable } from './file-table.ts';
import type { Torn } from './lines.ts';
import { MalformedHistory } from './malformed.ts';

/** A call and its return, as their file has them. */
export interface RecordedOperation {
  readonly line: number;
  readonly process: unknown;
  readonly f: string;
  readonly key: unknown;
  readonly input: unknown;
  readonly output: unknown;
  readonly outcome: Outcome;
  /** A time, or a position among all events. */
  readonly call: number | bigint;
  /** Missing if it was not recorded. */
  readonly return: number | bigint | undefined;
}

/** Receives an operation, and the number of times that the file is longer than its lines so far. */
export type VisitOperation = (operation: RecordedOperation, progress?: { readonly scale: number }) => void;

/** A file that records each operation as a whole. */
export interface OperationFile {
  /** Visits the operations in any order. It may encode their values. */
  readonly each: (visit: VisitOperation, encoder: ValueEncoder) => Torn | undefined;
  /** Whether calls and returns are nanoseconds. Otherwise they only say the order. */
  readonly hasTimes: boolean;
  /**
   * What it means if a client calls before its last operation has returned. Where that is impossible, a return precedes the next
   * call of its client at the same position. In all other cases, operations that touch are concurrent.
   */
  readonly overlap: 'impossible' | 'another client';
}

/** The history of a file of operations. They take 40 bytes each until they are sorted. O(n log n), mostly linear. */
export function fromOperations(operations: OperationFile, { file, onEvent }: FormatOptions): ReadHistory {
  const { hasTimes, overlap } = operations;
  const table = new FileTable();
  const { builder, clients } = table;
  const kept = new KeptOperations(table);
  const torn = operations.each((operation, progress) => {
    if (kept.length === SAMPLE && progress) kept.expect(1.05 * SAMPLE * progress.scale);
    kept.add(operation);
  }, builder.encoder);
  const { rows } = kept;
  const positions = kept.positions.subarray(0, 2 * kept.length);
  const clientOf = (event: number): number => rows[WIDTH * (event >> 1) + CLIENT];
  const events = eventsByPosition(positions, overlap === 'impossible' ? clientOf : undefined);
  // Times are too large for indexes, and several events may share one.
  const areIndexes =
    !hasTimes &&
    !kept.isShifted &&
    positions[events[events.length - 1]] < NEVER &&
    events.every((event, i) => i === 0 || positions[event] > positions[events[i - 1]]);
  const start = kept.isShifted ? positions[events[0]] : 0;
  /** For each client, when the last operation of each of its processes returns. */
  const lanes = kept.clients.entries.map((): number[] => []);
  const processOf = (call: number): number => {
    const client = kept.clients.entries[clientOf(call)];
    const lane = overlap === 'another client' ? takeLane(lanes[clientOf(call)], positions, call) : 0;
    return clients.numberOf(lane === 0 ? client : `${client}/${lane + 1}`, 'invoke') ?? -1;
  };
  builder.expect(kept.length);
  for (let i = 0; i < events.length; i++) {
    const event = events[i];
    const row = WIDTH * (event >> 1);
    const isCall = event % 2 === 0;
    const index = areIndexes ? positions[event] : i;
    const time = hasTimes ? positions[event] - start : isCall ? index : NaN;
    // From its call on, a row has its process instead of its client.
    const process = isCall ? (rows[row + CLIENT] = processOf(event)) : rows[row + CLIENT];
    const f = rows[row + KIND] >> 2;
    const problem = isCall
      ? builder.callOf(index, time, process, f, rows[row + KEY], rows[row + INPUT], -1)
      : builder.endOf(index, time, process, f, rows[row + KIND] & 3, rows[row + OUTPUT], -1);
    onEvent?.(index, { line: rows[row + LINE], column: 1 });
    if (problem !== undefined)
      throw new MalformedHistory(
        { file, line: rows[row + LINE], column: 1 },
        `an operation that can come next (${clients.withNames(problem)})`,
      );
  }
  return table.finish(torn);
}

/** The first lane that is free at a call, or a new one. It is then taken until the return. */
function takeLane(ends: number[], positions: Float64Array, call: number): number {
  const free = ends.findIndex((end) => end < positions[call]);
  const lane = free < 0 ? ends.length : free;
  ends[lane] = positions[call + 1];
  return lane;
}

/** The number of operations from which the length of the file is estimated. */
const SAMPLE = 1000;

/** The numbers that are kept of an operation. `KIND` holds its name and its outcome. */
const [CLIENT, KEY, INPUT, OUTPUT, KIND, LINE, WIDTH] = [0, 1, 2, 3, 4, 5, 6];

class KeptOperations {
  length = 0;
  rows = new Int32Array(1024 * WIDTH);
  /** `2r` is the call of row `r`, and `2r + 1` its return. NaN if there is none. */
  positions = new Float64Array(1024 * 2);
  readonly clients = new Dictionary<string | number>();
  readonly #table: FileTable;
  /** Nanoseconds since 1970 exceed 2⁵³. They are counted from the first such call. */
  #origin: bigint | undefined;

  constructor(table: FileTable) {
    this.#table = table;
  }

  get isShifted(): boolean {
    return this.#origin !== undefined;
  }

  /** Makes room for this many operations in all. */
  expect(operations: number): void {
    const room = Math.max(this.positions.length / 2, Math.ceil(operations));
    this.#table.builder.expect(room);
    [this.rows, this.positions] = [resized(this.rows, room * WIDTH), resized(this.positions, room * 2)];
  }

  add({ line, process, f, key, input, output, outcome, call, return: returned }: RecordedOperation): void {
    const { keys, encoder, names } = this.#table.builder;
    if (2 * this.length === this.positions.length) this.expect(1.5 * this.length);
    const { rows, positions } = this;
    const row = this.length++;
    rows[WIDTH * row + CLIENT] = this.clients.indexOf(keyOf(process));
    rows[WIDTH * row + KEY] = key === undefined ? -1 : keys.indexOf(keyOf(key));
    rows[WIDTH * row + INPUT] = encoder.encode(input);
    rows[WIDTH * row + OUTPUT] = encoder.encode(outcome === 'ok' ? output : undefined);
    rows[WIDTH * row + KIND] = 4 * names.indexOf(f) + OUTCOMES.indexOf(outcome);
    rows[WIDTH * row + LINE] = line;
    if (typeof call === 'bigint' && this.#origin === undefined) {
      this.#origin = call;
      for (let event = 0; event < 2 * row; event++) positions[event] -= Number(call);
    }
    positions[2 * row] = this.#position(call);
    positions[2 * row + 1] = returned === undefined ? NaN : this.#position(returned);
  }

  #position(given: number | bigint): number {
    return Number(this.#origin === undefined ? given : BigInt(given) - this.#origin);
  }
}
