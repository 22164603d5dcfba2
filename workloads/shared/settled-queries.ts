/** An item is queried for this much longer than `within`, so that the checker sees a query that is certainly late. */
const MARGIN_NS = 1e9;
/** The interval of queries while the state of an item is open. */
const RETRY_NS = 500e6;
/** After this many unknown items in a row, there are no more. */
const MAX_UNKNOWN_IN_A_ROW = 200;

/** `unknown`: there is no record of the item. */
export type Progress = 'unknown' | 'open' | 'final';

/** The time of the first query about an item, and of the next one. */
interface Query {
  readonly first: number;
  readonly retryAt: number;
}

/** The progress of the queries to one place. */
interface PlaceProgress {
  /** Number of the next item to query for the first time. */
  next: number;
  /** Items without a final state. */
  readonly open: Map<number, Query>;
}

/**
 * The queries of a final phase: asks every place, such as a node, about every item, and repeats the query for
 * some seconds while the state is not final. The items are numbered from 0 without gaps. If their number
 * is not given, the queries end after a long row of unknown ones.
 */
export class SettledQueries {
  readonly #places = new Map<string, PlaceProgress>();
  readonly #pending = new Map<
    number,
    { readonly place: string; readonly number: number; readonly time: number }
  >();
  /** The highest number of an item that some place knows, or must know. */
  #latest: number;
  /** For the places that had nothing to ask, until when that lasts. Any answer may change it. */
  readonly #waits = new Map<string, number>();

  readonly #items: number | undefined;

  /** How long an item is queried, in ns. */
  readonly #timeout: number;

  /**
   * @param withinMs how long the checker allows an item to remain open.
   * @param items how many there are, if that is known.
   * @param lastAcknowledged the highest number of an item that must exist. Items up to it are queried again even if no place knows them.
   */
  constructor(withinMs: number, items?: number, lastAcknowledged = -1) {
    this.#timeout = withinMs * 1e6 + MARGIN_NS;
    this.#items = items;
    this.#latest = lastAcknowledged;
  }

  /** The number of the item to query next, or `wait`, or `done` if all places have answered about all items. */
  next(process: number, place: string, time: number): number | 'wait' | 'done' {
    if (time < (this.#waits.get(place) ?? 0)) return 'wait';
    const progress = this.#places.get(place) ?? { next: 0, open: new Map() };
    this.#places.set(place, progress);
    const number = this.#hasNext(progress) ? progress.next++ : this.#nextRetry(progress, time);
    if (number !== undefined) {
      this.#pending.set(process, { place, number, time });
      return number;
    }
    const places = [...this.#places.values()];
    if (places.some((each) => this.#hasNext(each))) return 'wait';
    const end = places
      .flatMap((each) => this.#waiting(each, time))
      .reduce((last, { first }) => Math.max(last, first + this.#timeout), time);
    if (time >= end) return 'done';
    this.#waits.set(
      place,
      this.#waiting(progress, time).reduce((next, { retryAt }) => Math.min(next, retryAt), end),
    );
    return 'wait';
  }

  hasAsked(place: string): boolean {
    return this.#places.has(place);
  }

  /** Record the answer to the process’s last query: undefined if there was none. */
  observe(process: number, state: Progress | undefined): void {
    const query = this.#pending.get(process);
    if (!query) return;
    this.#pending.delete(process);
    this.#waits.clear();
    const { place, number, time } = query;
    const { open } = this.#places.get(place) as PlaceProgress;
    if (state === 'open' || state === 'final') this.#latest = Math.max(this.#latest, number);
    if (state === 'final') return void open.delete(number);
    const first = open.get(number)?.first ?? time;
    open.set(number, {
      first,
      // An item of which there is no record is queried only once more, at the end.
      retryAt:
        state === 'unknown' ? Math.max(first + this.#timeout - RETRY_NS, time + RETRY_NS) : time + RETRY_NS,
    });
  }

  #hasNext({ next }: PlaceProgress): boolean {
    return next < (this.#items ?? this.#latest + 1 + MAX_UNKNOWN_IN_A_ROW);
  }

  /** The next item to query again at this place. */
  #nextRetry({ open }: PlaceProgress, time: number): number | undefined {
    for (const [number, { first, retryAt }] of open)
      if (number <= this.#latest && retryAt <= time && time < first + this.#timeout) {
        open.set(number, { first, retryAt: Infinity });
        return number;
      }
    return undefined;
  }

  #waiting({ open }: PlaceProgress, time: number): readonly Query[] {
    return [...open].flatMap(([number, query]) =>
      number <= this.#latest && time < query.first + this.#timeout ? query : [],
    );
  }
}
