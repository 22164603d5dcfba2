import type { History, HistoryEvent, Mark } from 'knossos-js';
import { isNoAnswer, kindOfError } from '../../support/error-kinds.ts';
import { isObservation } from '../annotations.ts';
import { Spans } from './spans.ts';

/**
 * A whole history, or a sample of a long one. In a sample, `weights[i]` is the number of operations that the row `i`
 * stands for, and `origin[i]` is its id in the whole history.
 */
export type Sample = History & { readonly weights?: Uint32Array };

/** Returns the number of operations that the rows before `end` stand for. */
export const operationsIn = ({ length, weights }: Pick<Sample, 'length' | 'weights'>, end = length): number =>
  weights?.subarray(0, end).reduce((sum, weight) => sum + weight, 0) ?? end;

/** An operation that has been invoked. Times are in nanoseconds. */
export interface Invoked {
  readonly id: number;
  readonly f: string;
  readonly node: string | undefined;
  readonly time: number;
  /** The position and the length of its invocation in the file. */
  readonly at: number;
  readonly length: number;
  isKept: boolean;
}

/** An operation is always kept if it takes this long, in nanoseconds. A shorter fault need not overlap an operation. */
const SLOW_NS = 5e8;
/** Each kind of operation is kept at least once in this many nanoseconds. It is half of the shortest outage that counts. */
const PERIOD_NS = 5e8;
/** This many operations at the start are all kept, because they show when each node began to serve. */
const FIRST = 1000;
/** The number of wordings that are told apart in each class of errors. A message may quote a value that is not a number. */
const MAX_WORDINGS = 50;
/** The number of recent messages whose kinds are remembered, so that a common error is classified only once. */
const REMEMBERED = 1000;

export interface SampleOptions {
  /** The deadline of an operation. The sample has every operation that took longer. */
  readonly deadlineMs: number;
  /** Returns the class of an error message. A sampled error stands only for errors of its own class. */
  readonly classOf?: (message: string) => string;
}

/** An operation that has not been kept yet, with the position, the length and the time of its completion. */
interface Waiting {
  operation: Invoked | undefined;
  at: number;
  length: number;
  time: number;
  weight: number;
  keptAt: number;
  /** The nodes at which an operation of this kind has ended. */
  readonly nodes: Set<string | undefined>;
}

/**
 * Chooses the operations from which the statistics of a long history are computed. These are kept with a weight of 1:
 *
 * - Every operation that was slow or had no response, or that succeeded more slowly than all before it.
 * - The first operation of each kind at each node. The successes of an operation are one kind. So are its errors at one
 *   node if they have the same outcome and class, and their messages differ only in numbers and ids.
 *
 * Of the others, one in `every` is kept, and stands for the operations of its kind that ended since the last one. So
 * are the last one before most annotations, and those on both sides of each pause. The number of operations of each kind
 * between two faults, and the length of each outage, are therefore exact. The size of the sample depends on the duration
 * of the test and on the number of slow operations, but not on the rate of other operations or errors.
 */
export class Sampler {
  readonly #every: number;
  readonly #slowNs: number;
  readonly #classOf: (message: string) => string;
  readonly #lines = new Spans();
  readonly #ids: number[] = [];
  readonly #weights: number[] = [];
  readonly #waiting = new Map<string, Waiting>();
  /** For each class of errors, the wordings that have kinds of their own. */
  readonly #wordings = new Map<string, Set<string>>();
  readonly #recent = new Map<string, string | undefined>();
  #slowest = 0;

  constructor(every: number, { deadlineMs, classOf = () => '' }: SampleOptions) {
    this.#every = every;
    this.#classOf = classOf;
    this.#slowNs = Math.min(SLOW_NS, deadlineMs * 1e6);
  }

  annotation({ name }: Mark, at: number, length: number): void {
    if (!isObservation(name)) this.#flushAll();
    this.#lines.add(at, length);
  }

  completion(
    operation: Invoked,
    { type, time, node, error = '' }: HistoryEvent,
    at: number,
    length: number,
  ): void {
    const isOk = type === 'ok';
    const kind = isOk ? '' : this.#kindOf(error);
    const waiting = this.#waitingFor(
      isOk ? operation.f : `${operation.f} ${type} ${node ?? operation.node} ${kind}`,
    );
    const took = time - operation.time;
    const isSpecial =
      kind === undefined ||
      operation.isKept ||
      operation.id < FIRST ||
      took >= this.#slowNs ||
      (isOk && took > this.#slowest) ||
      !waiting.nodes.has(operation.node);
    if (isSpecial) {
      if (isOk) this.#slowest = Math.max(this.#slowest, took);
      waiting.nodes.add(operation.node);
      this.keep(operation);
      return this.#lines.add(at, length);
    }
    const isAfterPause = time - waiting.time >= PERIOD_NS;
    if (isAfterPause) this.#flush(waiting);
    waiting.operation = operation;
    waiting.at = at;
    waiting.length = length;
    waiting.time = time;
    if (++waiting.weight >= this.#every || isAfterPause || time - waiting.keptAt >= PERIOD_NS)
      this.#flush(waiting);
  }

  keep(operation: Invoked, weight = 1): void {
    if (operation.isKept) return;
    operation.isKept = true;
    this.#lines.add(operation.at, operation.length);
    this.#ids.push(operation.id);
    this.#weights.push(weight);
  }

  /** Returns the positions of the sample's lines, and the ids and the weights of its operations, all in order. */
  finish(): { lines: Float64Array; origin: Int32Array; weights: Uint32Array } {
    this.#flushAll();
    const ids = this.#ids;
    const order = Int32Array.from(ids.keys()).sort((a, b) => (ids[a] as number) - (ids[b] as number));
    return {
      lines: this.#lines.packed().sort(),
      origin: order.map((i) => ids[i] as number),
      weights: Uint32Array.from(order, (i) => this.#weights[i] as number),
    };
  }

  /** Returns the kind of an error, or undefined for a timeout, which a late response may still replace. */
  #kindOf(message: string): string | undefined {
    if (this.#recent.size === REMEMBERED) this.#recent.clear();
    return this.#recent.getOrInsertComputed(message, () => {
      if (isNoAnswer(message)) return undefined;
      const [ofClass, wording] = [this.#classOf(message), kindOfError(message)];
      const wordings = this.#wordings.getOrInsertComputed(ofClass, () => new Set());
      if (wordings.size < MAX_WORDINGS) wordings.add(wording);
      return wordings.has(wording) ? `${ofClass} ${wording}` : ofClass;
    });
  }

  #waitingFor(kind: string): Waiting {
    const known = this.#waiting.get(kind);
    if (known) return known;
    const [time, nodes] = [-Infinity, new Set<string | undefined>()];
    const waiting = { operation: undefined, at: 0, length: 0, time, weight: 0, keptAt: time, nodes };
    this.#waiting.set(kind, waiting);
    return waiting;
  }

  #flushAll(): void {
    for (const waiting of this.#waiting.values()) this.#flush(waiting);
  }

  #flush(waiting: Waiting): void {
    if (waiting.operation === undefined) return;
    this.keep(waiting.operation, waiting.weight);
    this.#lines.add(waiting.at, waiting.length);
    waiting.operation = undefined;
    waiting.weight = 0;
    waiting.keptAt = waiting.time;
  }
}
