import { kindOfError, NUMBER_OR_ID } from './error-kinds.ts';

/** A map stores this many messages exactly. It then accepts as many again, but only those that no entry matches. */
const MAX_EXACT = 5000;
/**
 * A number in a message is an id, rather than a status or an error code, if it has had this many different values.
 * The minutes and the seconds of a timestamp must reach this limit.
 */
const MIN_IDS = 20;

/** The messages that differ only in numbers and ids. */
class Kind<Value> {
  readonly #entries: (readonly [numbers: readonly string[], value: Value])[] = [];
  /** For each number in the messages, some of the values that it has had. */
  readonly #seen: Set<string>[] = [];
  #withoutIds = new Map<string, Value>();

  add(numbers: readonly string[], value: Value): void {
    this.#entries.push([numbers, value]);
    let hasNewId = false;
    for (const [i, number] of numbers.entries()) {
      if (this.#isId(i)) continue;
      (this.#seen[i] ??= new Set()).add(number);
      hasNewId ||= this.#isId(i);
    }
    if (hasNewId) this.#withoutIds = new Map(this.#entries.map(([own, one]) => [this.#keyOf(own), one]));
    else this.#withoutIds.set(this.#keyOf(numbers), value);
  }

  get(numbers: readonly string[]): Value | undefined {
    return this.#withoutIds.get(this.#keyOf(numbers));
  }

  #isId(position: number): boolean {
    return this.#seen[position]?.size === MIN_IDS;
  }

  #keyOf(numbers: readonly string[]): string {
    return numbers.filter((_, i) => !this.#isId(i)).join();
  }
}

const numbersIn = (message: string): readonly string[] => message.match(NUMBER_OR_ID) ?? [];

/**
 * A map from error messages whose size is limited, because messages may contain unique ids. Once it has 5,000 entries,
 * each also stands for the messages that differ from it only in such ids. The first value for a message is kept, and a
 * copy that is created from the entries gives the same answers.
 */
export class MessageMap<Value> {
  readonly #exact = new Map<string, Value>();
  readonly #kinds = new Map<string, Kind<Value>>();

  constructor(entries: Iterable<readonly [message: string, value: Value]> = []) {
    for (const [message, value] of entries) this.set(message, value);
  }

  set(message: string, value: Value): void {
    if (this.#exact.size === 2 * MAX_EXACT || this.get(message) !== undefined) return;
    this.#exact.set(message, value);
    this.#kinds.getOrInsertComputed(kindOfError(message), () => new Kind()).add(numbersIn(message), value);
  }

  get(message: string): Value | undefined {
    const exact = this.#exact.get(message);
    if (exact !== undefined || this.#exact.size < MAX_EXACT) return exact;
    return this.#kinds.get(kindOfError(message))?.get(numbersIn(message));
  }

  get entries(): (readonly [message: string, value: Value])[] {
    return [...this.#exact];
  }
}
