/** The page's two tables, with one typed array for each field. Times are in microseconds since the run began. */

/** Operations, in order of call. Names are indices into the lists of the manifest. */
export interface OperationColumns {
  readonly start: Float64Array;
  /** The end of the run if the operation never returned. */
  readonly end: Float64Array;
  readonly process: Int32Array;
  /** 0 unless the manifest's `hasSessions`. */
  readonly session: Int32Array;
  /** Index of the operation's name. */
  readonly f: Uint8Array;
  /** `OK`, `FAIL` or `INFO`, as in a history. */
  readonly outcome: Uint8Array;
  /** Indices of the key, the node and the error; −1 for none. */
  readonly key: Int32Array;
  readonly node: Int32Array;
  readonly error: Int32Array;
  /** Each value is an integer itself, {@link WORD} + i for the i-th string of the manifest's `words`, or {@link NOTHING}. */
  readonly input: Int32Array;
  readonly output: Int32Array;
  /** The second number of an input that is a pair, as of a compare-and-set. `input` is the first. */
  readonly second: Int32Array;
}

export const NOTHING: number = -(2 ** 31);
export const WORD: number = 2 ** 30;

/** Messages, in order of sending. */
export interface MessageColumns {
  readonly sent: Float64Array;
  /** `Infinity` if it never arrived, which is encoded as −1. */
  readonly arrived: Float64Array;
  /** Indices into the lists of the manifest's `context`. That of a client is beyond the list of nodes. */
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly name: Uint8Array;
  /** −1 if the message has none. */
  readonly term: Int32Array;
  /** The process number, −1 for a message between nodes. */
  readonly client: Int32Array;
  /** Indices of earlier messages, −1 for none. */
  readonly cause: Int32Array;
  readonly replyTo: Int32Array;
}

/** The columns of a table before they are encoded. */
export type Numbers<Table> = { readonly [Name in keyof Table]: ArrayLike<number> };

/** A table of this many operations, filled with zeros. */
export const operationColumns = (length: number): OperationColumns => ({
  start: new Float64Array(length),
  end: new Float64Array(length),
  process: new Int32Array(length),
  session: new Int32Array(length),
  f: new Uint8Array(length),
  outcome: new Uint8Array(length),
  key: new Int32Array(length),
  node: new Int32Array(length),
  error: new Int32Array(length),
  input: new Int32Array(length),
  output: new Int32Array(length),
  second: new Int32Array(length),
});

/** A table of this many messages, filled with zeros. */
export const messageColumns = (length: number): MessageColumns => ({
  sent: new Float64Array(length),
  arrived: new Float64Array(length),
  from: new Uint8Array(length),
  to: new Uint8Array(length),
  name: new Uint8Array(length),
  term: new Int32Array(length),
  client: new Int32Array(length),
  cause: new Int32Array(length),
  replyTo: new Int32Array(length),
});
