import type { Timer } from '../time.ts';

/** Virtual time. It jumps from each scheduled event to the next. */
export class Timeline {
  /** Virtual milliseconds since the start. */
  now = 0;
  /**
   * The id of the message whose arrival led to the current event, directly or through timers and syncs. An event inherits it
   * from the one that scheduled it.
   */
  cause: number | undefined;
  /** Work outside of the simulation for which virtual time stands still. It resolves with what continues the simulation. */
  outside: (() => Promise<() => void>) | undefined;
  readonly #queue = new Queue();
  #events = 0;

  /** Run `callback` after `ms` of virtual time. */
  after(ms: number, callback: () => void): Timer {
    const event = new Event(this.now + Math.max(0, ms), this.#events++, callback, this.cause);
    this.#queue.push(event);
    return event;
  }

  /** Perform `work` in real time, as soon as all microtasks have finished. */
  waitOutside<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.outside = () =>
        work().then(
          (value) => () => resolve(value),
          (error: unknown) => () => reject(error as Error),
        );
    });
  }

  /** Run the next event. Returns false if there is none. */
  step(): boolean {
    let event = this.#queue.pop();
    while (event && !event.run) event = this.#queue.pop();
    if (!event?.run) return false;
    this.now = event.at;
    this.cause = event.cause;
    event.run();
    return true;
  }
}

/** A scheduled event. `at` is in virtual milliseconds. */
class Event implements Timer {
  readonly at: number;
  /** The number of events that were scheduled before it. */
  readonly order: number;
  /** Absent if it was cancelled. */
  run: (() => void) | undefined;
  readonly cause: number | undefined;

  constructor(at: number, order: number, run: () => void, cause: number | undefined) {
    this.at = at;
    this.order = order;
    this.run = run;
    this.cause = cause;
  }

  cancel(): void {
    this.run = undefined;
  }
}

/** A binary heap of events, ordered by time and then by insertion. */
class Queue {
  readonly #heap: Event[] = [];

  push(event: Event): void {
    const heap = this.#heap;

    let i = heap.push(event) - 1;
    while (i > 0) {
      const parent = (i - 1) >> 1;
      const above = heap[parent] as typeof event;
      if (!before(event, above)) break;
      heap[i] = above;
      i = parent;
    }
    heap[i] = event;
  }

  pop(): Event | undefined {
    const heap = this.#heap;
    const top = heap[0];
    const last = heap.pop();
    if (!last || heap.length === 0) return top;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1] as Event, heap[child] as Event)) child++;
      const smaller = heap[child] as typeof last;
      if (!before(smaller, last)) break;
      heap[i] = smaller;
      i = child;
    }
    heap[i] = last;
    return top;
  }
}

const before = (a: Event, b: Event): boolean => a.at < b.at || (a.at === b.at && a.order < b.order);
