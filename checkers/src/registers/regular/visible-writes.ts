import type { Operation } from '../../history.ts';
import { print } from '../../linearizable/models/print.ts';
import { firstWhere } from '../../tools/binary-search.ts';
import { groupBy } from '../../tools/groups.ts';

/** How old a value may be: one of the last `k`, and overwritten for at most `deltaMs`. A regular register has `k` = 1. */
export interface Tolerance {
  readonly k: number;
  readonly deltaMs: number;
}

/** When an operation looked at a register. Its own write is not among those that it can see. */
export type Look = Pick<Operation, 'id' | 'call' | 'return' | 'callTime'>;

/** The value that a write, a delete or a compare-and-set leaves. */
export function valueWrittenBy({ f, input }: Operation): unknown {
  return (f === 'cas' ? (input as readonly unknown[])[1] : input) ?? null;
}

/** The writes of one register, and which of them an operation may have seen. Each query takes about O(log n) and its answer's length. */
export class VisibleWrites {
  readonly #initial: unknown;
  readonly #tolerance: Tolerance;
  /** In order of call. */
  readonly #completed: readonly Operation[];
  readonly #unknown: readonly Operation[];
  /** For each completed write, the latest return among it and the earlier ones. */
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
    this.#byValue = groupBy(writes, (write) => print(valueWrittenBy(write)));
  }

  isInitial(value: unknown): boolean {
    return print(value) === print(this.#initial);
  }

  /** The operations that wrote a value, or may have. */
  writersOf(value: unknown): readonly Operation[] {
    return this.#byValue.get(print(value)) ?? [];
  }

  /** The completed writes that hide every value whose write had ended before they began. None if too few had completed. */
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

  /** All values that an operation may have seen: first those of completed writes, the latest first. A value may come again. */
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

  /** The completed writes that returned after a position, and were called before the end of `look`. */
  *#endingAfter(position: number, look: Look): Generator<Operation> {
    const called = firstWhere(0, this.#completed.length, (i) => this.#completed[i].call > look.return);
    for (let i = called - 1; i >= 0 && this.#latestReturn[i] > position; i--)
      if (this.#completed[i].return > position && this.#completed[i].id !== look.id) yield this.#completed[i];
  }

  /** The last `count` of the first `end` completed writes that match, the latest first. None if there are fewer. */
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
