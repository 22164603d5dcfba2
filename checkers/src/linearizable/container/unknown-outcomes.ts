import { numberIn } from '../../tools/groups.ts';

/**
 * The operations of unknown outcome that an order uses: some puts of each element, and takes, which may have
 * taken any element.
 *
 * The other operations determine how many of them are needed. More may be in use if an element is both put in
 * and taken out by operations of unknown outcome, though not by one pair. That is the *surplus*, which
 * distinguishes configurations that are otherwise equal. No surplus is at least as good as any.
 */
export class UnknownOutcomes {
  readonly puts: Int32Array;
  #takes = 0;
  readonly #taken: Int32Array;
  /** The elements with a surplus, and how much. */
  readonly #surplus = new Map<number, number>();
  readonly #numbers = new Map<string, number>();
  /** The number of the current surplus, if it has been computed. */
  #number: number | undefined;

  /** `elements` is the number of different elements. */
  constructor(elements: number) {
    this.puts = new Int32Array(elements);
    this.#taken = new Int32Array(elements);
  }

  /** The number of takes in use. */
  get takes(): number {
    return this.#takes;
  }

  /** Uses one more put of an element, or one less. */
  changePuts(element: number, by: 1 | -1): void {
    this.puts[element] += by;
    this.#update(element);
  }

  /** Uses one more take for an element, or one less. */
  changeTakes(element: number, by: 1 | -1): void {
    this.#takes += by;
    this.#taken[element] += by;
    this.#update(element);
  }

  /** A number that identifies the surplus. 0 is none. */
  get surplus(): number {
    if (this.#surplus.size === 0) return 0;
    return (this.#number ??=
      1 + numberIn(this.#numbers, [...this.#surplus].toSorted(([a], [b]) => a - b).join()));
  }

  #update(element: number): void {
    const surplus = Math.min(this.puts[element], this.#taken[element]);
    if (surplus === (this.#surplus.get(element) ?? 0)) return;
    this.#number = undefined;
    if (surplus > 0) this.#surplus.set(element, surplus);
    else this.#surplus.delete(element);
  }
}
