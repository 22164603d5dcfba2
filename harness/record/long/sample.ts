import type { History } from 'knossos-js';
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

/** A successful operation that has not been kept yet, with the position, the length and the time of its completion. */
interface Waiting {
  operation: Invoked | undefined;
  at: number;
  length: number;
  time: number;
  weight: number;
  keptAt: number;
  /** The nodes at which an operation of this kind has succeeded. */
  readonly nodes: Set<string | undefined>;
}

/**
 * Chooses the operations from which the statistics of a long history are computed. These are kept with a weight of 1:
 *
 * - Every operation that did not succeed, or that was slow, or that was slower than all before it.
 * - The first success of each kind of operation at each node.
 *
 * Of the others, one in `every` is kept, and stands for the operations of its kind that ended since the last one. So
 * are the last one before each annotation, and those on both sides of each pause. The number of successes between two
 * annotations, and the length of each outage, are therefore exact.
 */
export class Sampler {
  readonly #every: number;
  readonly #slowNs: number;
  readonly #lines = new Spans();
  readonly #ids: number[] = [];
  readonly #weights: number[] = [];
  readonly #waiting = new Map<string, Waiting>();
  #slowest = 0;

  constructor(every: number, deadlineMs: number) {
    this.#every = every;
    this.#slowNs = Math.min(SLOW_NS, deadlineMs * 1e6);
  }

  annotation(at: number, length: number): void {
    this.#flushAll();
    this.#lines.add(at, length);
  }

  completion(operation: Invoked, isOk: boolean, time: number, at: number, length: number): void {
    const waiting = this.#waitingFor(operation.f);
    const took = time - operation.time;
    const isSpecial =
      !isOk ||
      operation.isKept ||
      operation.id < FIRST ||
      took >= this.#slowNs ||
      took > this.#slowest ||
      !waiting.nodes.has(operation.node);
    if (isSpecial) {
      if (isOk) this.#slowest = Math.max(this.#slowest, took);
      if (isOk) waiting.nodes.add(operation.node);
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

  #waitingFor(f: string): Waiting {
    const known = this.#waiting.get(f);
    if (known) return known;
    const [time, nodes] = [-Infinity, new Set<string | undefined>()];
    const waiting = { operation: undefined, at: 0, length: 0, time, weight: 0, keptAt: time, nodes };
    this.#waiting.set(f, waiting);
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
