import type { Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { firstWhere } from '../../tools/binary-search.ts';

/**
 * Limits on how stale a value may be. It must be one of the last `k` values, and must have been overwritten at most
 * `deltaMs` ms ago. A regular register has `k` = 1.
 */
export interface Tolerance {
  readonly k: number;
  readonly deltaMs: number;
}

/** The interval in which an operation observed a register. An operation cannot observe its own write. */
export type Look = Pick<Operation, 'id' | 'call' | 'return' | 'callTime'>;

/** Returns the value that a register holds after a write, a delete or a compare-and-set. */
export function valueWrittenBy({ f, input }: Operation): unknown {
  return (f === 'cas' ? (input as readonly unknown[])[1] : input) ?? null;
}

/**
 * An index of one register's writes, which determines the writes that an operation may have seen. Each query takes
 * about O(log n) time plus the length of its result.
 */
export class VisibleWrites {
  readonly #initial: unknown;
  readonly #tolerance: Tolerance;
  /** The successful writes, in order of invocation. */
  readonly #completed: readonly Operation[];
  readonly #unknown: readonly Operation[];
  /**
   * A running maximum over the successful writes, in order of invocation. Entry `i` is the latest position at which any
   * of the writes 0 to `i` returned.
   */
  readonly #latestReturn: readonly number[];
  readonly #byValue: ReadonlyMap<string, readonly Operation[]>;

  constructor(operations: readonly Operation[], initial: unknown, tolerance: Tolerance) {
    const writes = operations.filter(
      ({ f, outcome, output }) => f !== 'read' && outcome !== 'fail' && !(f === 'cas' && output === false),
    );
    this.#initial = initial;
    this.#tolerance = tolerance;
    this.#completed = writes.filter(({ outcome }) => outcome === 'ok');
    this.#unknown = writes.filter(({ outcome }) => outcome === 'info');
    let latest = -1;
    this.#latestReturn = this.#completed.map((write) => (latest = Math.max(latest, write.return)));
    this.#byValue = Map.groupBy(writes, (write) => print(valueWrittenBy(write)));
  }

  isInitial(value: unknown): boolean {
    return print(value) === print(this.#initial);
  }

  /** Returns the operations that wrote a value, or may have written it. */
  writersOf(value: unknown): readonly Operation[] {
    return this.#byValue.get(print(value)) ?? [];
  }

  /**
   * Returns the completed writes that prevent an operation from seeing older values. The operation cannot see a value
   * whose write ended before these writes began. The list is empty if too few writes had completed to rule out any
   * value.
   */
  hiding({ call, callTime }: Look): readonly Operation[] {
    const { k, deltaMs } = this.#tolerance;
    const until = callTime - deltaMs * 1e6;
    const called = firstWhere(0, this.#completed.length, (i) => this.#completed[i].call > call);
    const byNumber = this.#latest(called, k, (write) => write.return < call);
    const calledLongAgo = firstWhere(0, called, (i) => !(this.#completed[i].callTime < until));
    const byTime = this.#latest(calledLongAgo, 1, (write) => write.returnTime < until && write.return < call);
    return hiddenBefore(byTime) > hiddenBefore(byNumber) ? byTime : byNumber;
  }

  mayHaveSeen(look: Look, value: unknown): boolean {
    const hidden = hiddenBefore(this.hiding(look));
    if (hidden < 0 && this.isInitial(value)) return true;
    const isVisible = (write: Operation): boolean =>
      write.id !== look.id && write.call < look.return && write.return > hidden;
    return this.writersOf(value).findLast(isVisible) !== undefined;
  }

  /**
   * Yields all the values that an operation may have seen, starting with those of completed writes, newest first. A
   * value may be yielded more than once.
   */
  *values(look: Look): Generator<unknown> {
    const hidden = hiddenBefore(this.hiding(look));
    for (const write of this.#endingAfter(hidden, look))
      if (write.return < look.call) yield valueWrittenBy(write);
    if (hidden < 0) yield this.#initial;
    for (const write of this.overlapping(look)) yield valueWrittenBy(write);
  }

  *overlapping(look: Look): Generator<Operation> {
    yield* this.#endingAfter(look.call, look);
    for (const write of this.#unknown) if (write.id !== look.id && write.call < look.return) yield write;
  }

  /** Yields the successful writes that returned after `position` and were invoked before the end of `look`. */
  *#endingAfter(position: number, look: Look): Generator<Operation> {
    const called = firstWhere(0, this.#completed.length, (i) => this.#completed[i].call > look.return);
    for (let i = called - 1; i >= 0 && this.#latestReturn[i] > position; i--)
      if (this.#completed[i].return > position && this.#completed[i].id !== look.id) yield this.#completed[i];
  }

  /**
   * Searches the first `end` successful writes, and returns the last `count` that match, newest first. The list is
   * empty if fewer than `count` match.
   */
  #latest(end: number, count: number, matches: (write: Operation) => boolean): readonly Operation[] {
    const found: Operation[] = [];
    for (let i = end - 1; i >= 0 && count <= end && found.length < count; i--)
      if (matches(this.#completed[i])) found.push(this.#completed[i]);
    return found.length === count ? found : [];
  }
}

function hiddenBefore(hiding: readonly Operation[]): number {
  return hiding.at(-1)?.call ?? -1;
}
