/** Consecutive seeds. */
export interface SeedRange {
  readonly first: number;
  readonly count: number;
}

/** A set of seeds, stored as ranges, because a night tries thousands of consecutive ones. Each method takes O(ranges). */
export class SeedSet {
  #ranges: readonly SeedRange[] = [];

  constructor(ranges: readonly SeedRange[] = []) {
    for (const range of ranges) this.add(range);
  }

  /** In ascending order. No two ranges overlap or touch. */
  get ranges(): readonly SeedRange[] {
    return this.#ranges;
  }

  /** Adds seeds, and returns how many of them were not in the set. */
  add(range: SeedRange): number {
    const before = this.#ranges.filter((other) => endOf(other) < range.first);
    const after = this.#ranges.filter((other) => other.first > endOf(range));
    const joined = this.#ranges.slice(before.length, this.#ranges.length - after.length);
    const first = Math.min(range.first, joined[0]?.first ?? Infinity);
    const count = Math.max(endOf(range), endOf(joined.at(-1) ?? range)) - first;
    this.#ranges = [...before, { first, count }, ...after];
    return count - sizeOf(joined);
  }

  /** The smallest seed that is at least `seed` and is not in the set. */
  firstUnused(seed: number): number {
    const range = this.#ranges.find((one) => one.first <= seed && seed < endOf(one));
    return range === undefined ? seed : endOf(range);
  }
}

const endOf = ({ first, count }: SeedRange): number => first + count;

/** The number of seeds in ranges that do not overlap. */
export const sizeOf = (ranges: readonly SeedRange[]): number =>
  ranges.reduce((sum, { count }) => sum + count, 0);
