import type { AmbiguousRead } from './read-sources.ts';

/** A combination of sources that no order allows, and the transactions that show it. */
interface Exclusion {
  /** Indexes of reads, with the index of the source of each. */
  readonly sources: ReadonlyMap<number, number>;
  readonly members: ReadonlySet<number>;
}

/**
 * Chooses a source for each read, and learns which combinations are impossible. If no source of a read is left,
 * the exclusions that rule them out are combined into one on earlier reads (conflict-driven search: Marques-Silva
 * and Sakallah, 1999). A choice changes only if it must.
 */
export class SourceChoices {
  /** For each read, the index of its source. */
  readonly chosen: number[];
  readonly #reads: readonly AmbiguousRead[];
  readonly #readsOf = new Map<number, number[]>();
  /** The exclusions by their last read. */
  readonly #exclusions: Exclusion[][];

  constructor(reads: readonly AmbiguousRead[]) {
    this.#reads = reads;
    this.chosen = reads.map(() => 0);
    this.#exclusions = reads.map(() => []);
    for (const [i, { transaction }] of reads.entries()) {
      const known = this.#readsOf.get(transaction);
      if (known) known.push(i);
      else this.#readsOf.set(transaction, [i]);
    }
  }

  /**
   * Called with transactions that have no order with the chosen sources. Makes other choices. If there are none,
   * returns transactions that have no order with any sources.
   */
  exclude(core: readonly number[]): readonly number[] | undefined {
    const members = new Set(core);
    const sources = new Map<number, number>();
    for (const t of core)
      for (const read of this.#readsOf.get(t) ?? []) {
        const source = this.chosen[read];
        // A read of another transaction's write gave no information.
        if (members.has(this.#reads[read]?.writers[source])) sources.set(read, source);
      }
    let next = this.#learn({ sources, members });
    while (next >= 0 && next < this.#reads.length) {
      const impossible = this.#choose(next);
      next = impossible ? this.#learn(impossible) : next + 1;
    }
    return next < 0 ? [...(this.#empty as Exclusion).members].toSorted((a, b) => a - b) : undefined;
  }

  /** An exclusion without any sources. */
  #empty: Exclusion | undefined;

  /** Returns the last read of an exclusion, or −1 if there is none. */
  #learn(exclusion: Exclusion): number {
    const last = Math.max(-1, ...exclusion.sources.keys());
    if (last < 0) this.#empty = exclusion;
    else this.#exclusions[last]?.push(exclusion);
    return last;
  }

  /** Chooses a source that earlier choices allow. If there is none, returns the reason. */
  #choose(read: number): Exclusion | undefined {
    const exclusions = this.#exclusions[read];
    if (exclusions.length === 0) return undefined;
    const reasons = new Map<number, Exclusion>();
    for (const exclusion of exclusions) {
      const source = exclusion.sources.get(read) as number;
      if (!reasons.has(source) && this.#applies(exclusion, read)) reasons.set(source, exclusion);
    }
    if (!reasons.has(this.chosen[read])) return undefined;
    const count = this.#reads[read].versions.length;
    for (let source = 0; source < count; source++)
      if (!reasons.has(source)) {
        this.chosen[read] = source;
        return undefined;
      }
    const sources = new Map<number, number>();
    const members = new Set<number>();
    for (const exclusion of reasons.values()) {
      for (const [other, source] of exclusion.sources) if (other !== read) sources.set(other, source);
      for (const t of exclusion.members) members.add(t);
    }
    return { sources, members };
  }

  #applies({ sources }: Exclusion, except: number): boolean {
    for (const [read, source] of sources) if (read !== except && this.chosen[read] !== source) return false;
    return true;
  }
}
