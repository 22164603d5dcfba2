/**
 * The maximum number of event kinds that are counted separately. The system under test can define any number of kinds,
 * so all kinds beyond this limit are counted together.
 */
const MAX_KINDS = 100;

/**
 * Counts events by kind, so that a random choice among the events can pick every kind equally often. If messages were
 * chosen uniformly, nearly all would be heartbeats and replicated writes, and only one in a thousand would be a vote or
 * a snapshot.
 */
export class KindCounter {
  readonly #counts = new Map<string, { count: number }>();

  /** The kinds of event that have occurred so far. */
  get names(): readonly string[] {
    return [...this.#counts.keys()];
  }

  /**
   * Counts an event that occurred `seconds` after counting began, and returns its weight. If every event is chosen with
   * a probability of `rate` times its weight, about `rate` events are chosen per second.
   */
  weigh(kind: string, seconds: number): number {
    const counted = this.#counts.get(kind) ?? this.#add(this.#counts.size < MAX_KINDS ? kind : '');
    return seconds / ++counted.count / this.#counts.size;
  }

  /** Returns the number of events of this kind so far. */
  countOf(kind: string): number {
    return (this.#counts.get(kind) ?? this.#counts.get(''))?.count ?? 0;
  }

  #add(kind: string): { count: number } {
    const counted = this.#counts.get(kind) ?? { count: 0 };
    this.#counts.set(kind, counted);
    return counted;
  }
}
