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

  /** Run `callback` after `ms` of virtual time. */
  after(ms: number, callback: () => void): void {
    this.#queue.push(this.now + Math.max(0, ms), callback, this.cause);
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
    const event = this.#queue.pop();
    if (!event) return false;
    this.now = event.at;
    this.cause = event.cause;
    event.run();
    return true;
  }
}

/** A scheduled event. `at` is in virtual milliseconds. */
interface Event {
  readonly at: number;
  readonly run: () => void;
  readonly cause: number | undefined;
}

/** A binary heap of events, ordered by time and then by insertion. */
class Queue {
  readonly #heap: (Event & { readonly order: number })[] = [];
  #order = 0;

  push(at: number, run: () => void, cause: number | undefined): void {
    const heap = this.#heap;
    const event = { at, run, cause, order: this.#order++ };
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
      const [left, right] = [heap[child], heap[child + 1]];
      if (!left) break;
      if (right && before(right, left)) child++;
      const smaller = heap[child] as typeof last;
      if (!before(smaller, last)) break;
      heap[i] = smaller;
      i = child;
    }
    heap[i] = last;
    return top;
  }
}

interface Ordered extends Event {
  readonly order: number;
}
const before = (a: Ordered, b: Ordered): boolean => a.at < b.at || (a.at === b.at && a.order < b.order);
