import { readColumn, unzigzag, writeColumn, zigzag, type ColumnPart } from './varint.ts';

/**
 * The operations of a history in the browser: one typed array for each field, one row for each operation, in order of call.
 * Times are in microseconds since the run began. Names are indices into the lists of the {@link Manifest}.
 */
export interface Columns extends Values {
  readonly start: Float64Array;
  /** `Infinity` if the operation never returned. */
  readonly end: Float64Array;
  readonly process: Int32Array;
  /** Index of the operation's name. */
  readonly f: Uint8Array;
  /** 0 ok, 1 failed, 2 unknown. */
  readonly outcome: Uint8Array;
  /** Indices of the key, the node and the error; −1 for none. */
  readonly key: Int32Array;
  readonly node: Int32Array;
  readonly error: Int32Array;
}

/**
 * The inputs and outputs of operations. Each code is an integer itself, {@link WORD} + i for the i-th string of the manifest's
 * `words`, or {@link NOTHING}.
 */
export interface Values {
  readonly input: Int32Array;
  readonly output: Int32Array;
  /** The second number of an input that is a pair, as of a compare-and-set. `input` is the first. */
  readonly second: Int32Array;
}

export const NOTHING: number = -(2 ** 31);
export const WORD: number = 2 ** 30;

/** Processes with the same number modulo this share the entry of their last node. */
const SLOTS = 4096;

export const columnNames = [
  'start',
  'length',
  'process',
  'what',
  'key',
  'node',
  'error',
  'input',
  'output',
  'second',
] as const;

export type Packed = Readonly<Record<(typeof columnNames)[number], Uint8Array>>;

type IntegerColumn = Int8Array | Int16Array | Int32Array;
type Numbered = 'process' | 'key' | 'node' | 'error';

/**
 * The columns to pack. Times are computed when they are needed, because the first access to the memory of another column takes
 * longer than that.
 */
export interface ColumnsToPack
  extends Omit<Columns, 'start' | 'end' | 'second' | Numbered>, Readonly<Record<Numbered, IntegerColumn>> {
  readonly start: (row: number) => number;
  readonly end: (row: number) => number;
  /** Absent if no input is a pair. */
  readonly second?: Int32Array | undefined;
}

/**
 * Packs columns for embedding into the page: about seven bytes for each operation after deflation.
 *
 * Start times are stored as differences. Numbers are stored as the difference from the last number on the same key, because
 * workloads write increasing values. Nodes are stored as the difference from the process's last node, which rarely changes.
 */
export function pack(columns: ColumnsToPack): Packed {
  const { process, key, error, second } = columns;
  const { length } = key;
  const write = (part: ColumnPart): Uint8Array => writeColumn(length, part);
  return {
    start: write(startDifferences(columns)),
    length: write(lengths(columns)),
    process: write((into, from, count) => into.set(process.subarray(from, from + count))),
    what: write(whatHappened(columns)),
    key: write(increments(key)),
    node: write(nodeDifferences(columns)),
    error: write(increments(error)),
    input: write(packedValues(columns, 'input')),
    output: write(packedValues(columns, 'output')),
    // Without a value, it would have only zeros, which the reader adds.
    second: second === undefined ? new Uint8Array() : write(packedValues(columns, 'second')),
  };
}

function startDifferences({ start }: ColumnsToPack): ColumnPart {
  let before = 0;
  return (into, from, count) => {
    for (let i = 0; i < count; i++) {
      const now = start(from + i);
      into[i] = now - before;
      before = now;
    }
  };
}

function lengths({ start, end }: ColumnsToPack): ColumnPart {
  return (into, from, count) => {
    for (let i = 0; i < count; i++) {
      const until = end(from + i);
      into[i] = until === Infinity ? 0 : until - start(from + i) + 1;
    }
  };
}

function whatHappened({ f, outcome }: ColumnsToPack): ColumnPart {
  return (into, from, count) => {
    for (let i = 0; i < count; i++) into[i] = (f[from + i] as number) * 3 + (outcome[from + i] as number);
  };
}

function increments(column: IntegerColumn): ColumnPart {
  return (into, from, count) => {
    for (let i = 0; i < count; i++) into[i] = (column[from + i] as number) + 1;
  };
}

function nodeDifferences({ process, node }: ColumnsToPack): ColumnPart {
  const lastNodes = new Int32Array(SLOTS).fill(-1);
  return (into, from, count) => {
    for (let i = 0; i < count; i++) {
      const slot = (process[from + i] as number) % SLOTS;
      const now = node[from + i] as number;
      into[i] = zigzag(now - (lastNodes[slot] as number));
      lastNodes[slot] = now;
    }
  };
}

/** One column of values. Its numbers depend on the other two. */
function packedValues({ input, output, second, key }: ColumnsToPack, name: keyof Values): ColumnPart {
  const last = new Float64Array(slotsOf(key));
  return (into, from, count) => {
    for (let i = 0; i < count; i++) {
      const row = from + i;
      const slot = (key[row] as number) + 1;
      const beforeInput = last[slot] as number;
      const a = input[row] as number;
      const beforeOutput = isNumber(a) ? a : beforeInput;
      const b = output[row] as number;
      const beforeSecond = isNumber(b) ? b : beforeOutput;
      const c = second === undefined ? NOTHING : (second[row] as number);
      last[slot] = isNumber(c) ? c : beforeSecond;
      into[i] =
        name === 'input'
          ? packed(a, beforeInput)
          : name === 'output'
            ? packed(b, beforeOutput)
            : packed(c, beforeSecond);
    }
  };
}

/** The number of different keys, including none. */
function slotsOf(key: IntegerColumn): number {
  let slots = 0;
  for (let i = 0; i < key.length; i++) slots = Math.max(slots, (key[i] as number) + 2);
  return slots;
}

/**
 * Unpacks everything except the values. The page does this before it can show anything, so each loop is simple enough for the
 * browser to optimise.
 */
export function unpack(from: Packed, length: number): Omit<Columns, keyof Values> {
  const [start, end] = times(from, length);
  const [f, outcome] = namesAndOutcomes(readColumn(from.what, new Int32Array(length)));
  const process = readColumn(from.process, new Int32Array(length));
  const key = decrement(readColumn(from.key, new Int32Array(length)));
  return {
    start,
    end,
    process,
    f,
    outcome,
    key,
    node: nodes(readColumn(from.node, new Int32Array(length)), process),
    error: decrement(readColumn(from.error, new Int32Array(length))),
  };
}

function times(from: Packed, length: number): readonly [start: Float64Array, end: Float64Array] {
  const start = readColumn(from.start, new Float64Array(length));
  const end = readColumn(from.length, new Float64Array(length));
  let now = 0;
  for (let i = 0; i < length; i++) {
    start[i] = now += start[i] as number;
    const took = end[i] as number;
    end[i] = took === 0 ? Infinity : now + took - 1;
  }
  return [start, end];
}

function namesAndOutcomes(both: Int32Array): readonly [f: Uint8Array, outcome: Uint8Array] {
  const [f, outcome] = [new Uint8Array(both.length), new Uint8Array(both.length)];
  for (let i = 0; i < both.length; i++) {
    const what = both[i] as number;
    f[i] = what / 3;
    outcome[i] = what % 3;
  }
  return [f, outcome];
}

function decrement(column: Int32Array): Int32Array {
  for (let i = 0; i < column.length; i++) column[i] = (column[i] as number) - 1;
  return column;
}

function nodes(differences: Int32Array, process: Int32Array): Int32Array {
  const lastNodes = new Int32Array(SLOTS).fill(-1);
  for (let i = 0; i < differences.length; i++) {
    const slot = (process[i] as number) % SLOTS;
    differences[i] = lastNodes[slot] = (lastNodes[slot] as number) + unzigzag(differences[i] as number);
  }
  return differences;
}

/** Unpacks the values, which only labels and details need. All three columns are needed to decode any of them. */
export function unpackValues(from: Packed, key: Int32Array): Values {
  const { length } = key;
  const [input, output, second] = [new Int32Array(length), new Int32Array(length), new Int32Array(length)];
  const inputs = readColumn(from.input, new Float64Array(length));
  const outputs = readColumn(from.output, new Float64Array(length));
  const seconds = readColumn(from.second, new Float64Array(length));
  const last = new Float64Array(slotsOf(key));
  for (let i = 0; i < length; i++) {
    const slot = (key[i] as number) + 1;
    let before = last[slot] as number;
    const a = unpacked(inputs[i] as number, before);
    if (isNumber(a)) before = a;
    const b = unpacked(outputs[i] as number, before);
    if (isNumber(b)) before = b;
    const c = unpacked(seconds[i] as number, before);
    if (isNumber(c)) before = c;
    input[i] = a;
    output[i] = b;
    second[i] = c;
    last[slot] = before;
  }
  return { input, output, second };
}

function isNumber(code: number): boolean {
  return code !== NOTHING && code < WORD;
}

/** 0 for {@link NOTHING}, odd for words, even for numbers. */
function packed(code: number, last: number): number {
  if (code === NOTHING) return 0;
  return isNumber(code) ? zigzag(code - last) * 2 + 2 : (code - WORD) * 2 + 1;
}

function unpacked(n: number, last: number): number {
  if (n === 0) return NOTHING;
  return (n & 1) === 1 ? (n - 1) / 2 + WORD : unzigzag((n - 2) / 2) + last;
}
