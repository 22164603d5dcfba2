import type { Time, TimerHandle } from '../../time.ts';
import type { Operation } from './operation.ts';

/**
 * Tracks the operations that have neither ended nor passed their deadlines. A single timer handles all of the
 * deadlines.
 */
export class PendingOperations implements Iterable<Operation> {
  readonly #time: Time;
  readonly #onDeadline: (operation: Operation) => void;
  /**
   * The pending operations. They all have the same timeout, so their insertion order is also the order of their
   * deadlines.
   */
  readonly #operations = new Set<Operation>();
  #timer: TimerHandle | undefined;

  /** @param onDeadline called for each operation that passes its deadline. It must delete the operation. */
  constructor(time: Time, onDeadline: (operation: Operation) => void) {
    this.#time = time;
    this.#onDeadline = onDeadline;
  }

  get size(): number {
    return this.#operations.size;
  }

  [Symbol.iterator](): Iterator<Operation> {
    return this.#operations.values();
  }

  add(operation: Operation): void {
    this.#operations.add(operation);
    this.#setTimer();
  }

  delete(operation: Operation): void {
    operation.ended = true;
    this.#operations.delete(operation);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #setTimer(): void {
    if (this.#timer !== undefined) return;
    const [first] = this.#operations;
    if (first === undefined) return;
    this.#timer = this.#time.after(Math.max(0, (first.deadline - this.#time.now()) / 1e6), () => {
      this.#timer = undefined;
      const now = this.#time.now();
      for (const operation of this.#operations) {
        if (operation.deadline > now) break;
        this.#onDeadline(operation);
      }
      this.#setTimer();
    });
  }
}
