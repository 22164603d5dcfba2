/** The number of events that are kept until they are collected. Beyond that, the oldest are dropped. */
const MAX_EVENTS = 1 << 16;

/** Events of one process that the harness collects in batches. An event is kept until a later cursor confirms it. */
export class EventLog<T> {
  /** Differs between two processes, so that a cursor of one is not valid for the other. */
  readonly #id: string;
  readonly #maxEvents: number;
  #events: T[] = [];
  /** The number of events that were dropped before the first of {@link #events}. */
  #dropped = 0;

  constructor(id: string, maxEvents: number = MAX_EVENTS) {
    this.#id = id;
    this.#maxEvents = maxEvents;
  }

  add(event: T): void {
    if (this.#events.length >= this.#maxEvents) this.#drop(this.#maxEvents >> 1);
    this.#events.push(event);
  }

  /**
   * The events after `cursor`, which is the `next` of an earlier result. Earlier events are dropped: they
   * have been received. An unknown cursor returns everything.
   */
  collect(cursor: string): { readonly next: string; readonly events: readonly T[] } {
    const [id, count] = cursor.split('.');
    const collected = Number(count ?? Number.NaN);
    if (id === this.#id && collected > this.#dropped)
      this.#drop(Math.min(collected - this.#dropped, this.#events.length));
    return { next: `${this.#id}.${this.#dropped + this.#events.length}`, events: this.#events };
  }

  /** Whether the events that {@link collect} has returned for `cursor` follow it without a gap. */
  follows(cursor: string): boolean {
    return cursor === `${this.#id}.${this.#dropped}`;
  }

  #drop(count: number): void {
    this.#events = this.#events.slice(count);
    this.#dropped += count;
  }
}
