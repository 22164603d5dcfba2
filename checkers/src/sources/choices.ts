/** Sources of reads that cannot be chosen together. */
export interface Conflict<Proof> {
  readonly sources: ReadonlyMap<number, number>;
  /** The conflicts that checks found, and from which this one follows. */
  readonly proofs: readonly Proof[];
}

/** A source for a read. The higher its cost, the less likely it is. */
export interface Alternative {
  readonly source: number;
  readonly cost: number;
}

export interface Alternatives {
  /** A few sources of a read, the cheapest first. */
  likely(read: number): readonly Alternative[];
  /** All that are not known to be impossible. May take long. */
  possible(read: number): readonly number[];
}

/** The number of reads of a conflict whose likely sources are compared. */
const MOST_COMPARED = 16;
const MAX_PROOFS = 16;

/**
 * Chooses a source for each read, and learns which combinations are impossible. A conflict is first avoided by giving any of its reads
 * another likely source. Otherwise its last read takes the next possible one. If none is left, the reasons are combined into a conflict
 * of earlier reads (conflict-driven search: Marques-Silva and Sakallah, 1999).
 */
export class Choices<Proof> {
  readonly #chosen: Int32Array;
  readonly #alternatives: Alternatives;
  readonly #conflictsOf = new Map<number, Conflict<Proof>[]>();
  readonly #possible = new Map<number, readonly number[]>();

  /** `chosen` has the source of each read, and is modified. */
  constructor(chosen: Int32Array, alternatives: Alternatives) {
    this.#chosen = chosen;
    this.#alternatives = alternatives;
  }

  /**
   * Called with reads whose present sources conflict. Changes sources until no known conflict is left. If that is impossible, returns
   * the proofs. `step` may end the search by throwing.
   */
  exclude(reads: readonly number[], proof: Proof, step: () => void): readonly Proof[] | undefined {
    const sources = new Map(reads.map((read) => [read, this.#chosen[read]]));
    const pending = [this.#learn({ sources, proofs: [proof] })];
    for (let conflict = pending.pop(); conflict; conflict = pending.pop()) {
      step();
      if (conflict.sources.size === 0) return conflict.proofs;
      if (!this.#applies(conflict) || this.#avoid(conflict)) continue;
      const read = lastReadOf(conflict);
      const combined = this.#chooseNext(read, conflict);
      if (combined) pending.push(conflict, this.#learn(combined));
      else pending.push(...this.#conflicts(read).filter((each) => this.#applies(each)));
    }
    return undefined;
  }

  /** Gives one read the cheapest likely source that has no known conflict. */
  #avoid({ sources }: Conflict<Proof>): boolean {
    let best: (Alternative & { readonly read: number }) | undefined;
    for (const read of [...sources.keys()].slice(-MOST_COMPARED)) {
      const excluded = this.#excluded(read, () => true);
      const isFree = ({ source }: Alternative): boolean =>
        !excluded.has(source) && this.#possible.get(read)?.includes(source) !== false;
      const found = this.#alternatives.likely(read).find(isFree);
      if (!found) continue;
      // A read that is in many conflicts has probably caused them.
      const cost = (found.cost + 1) / this.#conflicts(read).length;
      if (cost < (best?.cost ?? Infinity)) best = { read, source: found.source, cost };
    }
    if (best) this.#chosen[best.read] = best.source;
    return best !== undefined;
  }

  /** Chooses a source that earlier reads allow. If there is none, returns the reason. */
  #chooseNext(read: number, conflict: Conflict<Proof>): Conflict<Proof> | undefined {
    const possible = this.#possible.get(read) ?? this.#alternatives.possible(read);
    this.#possible.set(read, possible);
    const excluded = this.#excluded(read, (each) => lastReadOf(each) === read);
    const next = possible.find((source) => !excluded.has(source));
    if (next !== undefined) {
      this.#chosen[read] = next;
      return undefined;
    }
    const reasons = possible.map((source) => excluded.get(source) as Conflict<Proof>);
    const sources = new Map(reasons.flatMap((reason) => [...reason.sources]));
    sources.delete(read);
    const proofs = [...excluded.values(), conflict].flatMap((reason) => reason.proofs);
    return { sources, proofs: [...new Set(proofs)].slice(0, MAX_PROOFS) };
  }

  /** The sources of a read that conflict with the present ones of other reads, each with its smallest conflict. */
  #excluded(read: number, counts: (conflict: Conflict<Proof>) => boolean): Map<number, Conflict<Proof>> {
    const excluded = new Map<number, Conflict<Proof>>();
    for (const conflict of this.#conflicts(read)) {
      const source = conflict.sources.get(read) as number;
      const isSmaller = conflict.sources.size < (excluded.get(source)?.sources.size ?? Infinity);
      if (isSmaller && this.#applies(conflict, read) && counts(conflict)) excluded.set(source, conflict);
    }
    return excluded;
  }

  #learn(conflict: Conflict<Proof>): Conflict<Proof> {
    for (const read of conflict.sources.keys())
      if (!this.#conflictsOf.get(read)?.push(conflict)) this.#conflictsOf.set(read, [conflict]);
    return conflict;
  }

  #conflicts(read: number): readonly Conflict<Proof>[] {
    return this.#conflictsOf.get(read) ?? [];
  }

  #applies({ sources }: Conflict<Proof>, except?: number): boolean {
    for (const [read, source] of sources) if (read !== except && this.#chosen[read] !== source) return false;
    return true;
  }
}

function lastReadOf({ sources }: Conflict<unknown>): number {
  return [...sources.keys()].reduce((last, read) => Math.max(last, read));
}
