import { predecessor } from '../causal/base.ts';
import type { CausalBase } from '../causal/base.ts';
import type { IndirectPaths } from './indirect-paths.ts';
import type { Clients } from './clients.ts';
import type { NewerWrites } from './newer-writes.ts';
import { StaleReads } from './stale-read.ts';
import type { SessionGuarantee } from './stale-read.ts';
import { explainIndirect, explainDirect } from './explain.ts';

/** Classifies reads that skipped a write in their causal past by the guarantee that they violate. */
export class StaleReadClassifier {
  readonly found: StaleReads = new StaleReads();
  readonly #base: CausalBase;
  readonly #clients: Clients;
  readonly #newerWrites: NewerWrites;
  readonly #paths: IndirectPaths;
  readonly #happensBefore: (a: number, b: number) => boolean;
  /** The read classified last, and the clients whose writes it is already known to have skipped. */
  #micro = -1;
  readonly #writers = new Set<number>();
  #inferredCount = 0;

  constructor(
    base: CausalBase,
    clients: Clients,
    newerWrites: NewerWrites,
    paths: IndirectPaths,
    happensBefore: (a: number, b: number) => boolean,
  ) {
    this.#base = base;
    this.#clients = clients;
    this.#newerWrites = newerWrites;
    this.#paths = paths;
    this.#happensBefore = happensBefore;
  }

  /** Why the search may have missed violations. */
  get reason(): string | undefined {
    if (this.#inferredCount > MAX_CLASSIFIED)
      return `${this.#inferredCount} reads may be stale by causality or time, more than can be classified one by one`;
    return undefined;
  }

  classify(reader: number, micro: number, skipped: number): void {
    if (micro !== this.#micro) this.#writers.clear();
    this.#micro = micro;
    const writer = this.#clients.of(skipped);
    if (this.#writers.has(writer)) return;
    const age = this.#age(this.#base.source[micro], skipped);
    if (age === undefined) return;
    this.#writers.add(writer);
    if (age === 'certain') this.#addIndirect(reader, micro, skipped);
    else this.#addInferred(reader, micro, skipped);
  }

  /**
   * Whether the version read is older than the skipped one. Certain for the initial version and for two
   * writes by one client; inferred from time or causality otherwise.
   */
  #age(from: number, skipped: number): 'certain' | 'inferred' | undefined {
    const { txns } = this.#base;
    if (from < 0 || this.#clients.precedes(from, skipped)) return 'certain';
    if (txns.timed && txns.return[from] < txns.call[skipped]) return 'inferred';
    return this.#happensBefore(from, skipped) ? 'inferred' : undefined;
  }

  /**
   * A client that knows of a write also knows of earlier ones by the same writer, so the first newer one
   * decides.
   */
  #addIndirect(reader: number, micro: number, latestSkipped: number): void {
    if (this.found.count('writes follow reads', true) >= MAX_EXPLAINED) return;
    const { key, value } = this.#base.txns;
    const from = this.#base.source[micro];
    const { next, first, firstStart } = this.#newerWrites;
    const k = key[micro];
    const isSameClient = (t: number): boolean => this.#clients.of(t) === this.#clients.of(latestSkipped);
    const skipped =
      from < 0
        ? (first.subarray(firstStart[k], firstStart[k + 1]).find(isSameClient) as number)
        : next[value[micro]];
    // Newer versions read from the same key violate monotonic reads instead.
    const isRelevant = (m: number): boolean =>
      key[m] !== k || this.#age(from, this.#base.source[m]) !== 'certain';
    for (const candidate of new Set([skipped, latestSkipped])) {
      const path = this.#paths.between(candidate, reader, isRelevant);
      if (!path) continue;
      this.found.add('writes follow reads', true, () =>
        explainIndirect(this.#base, { reader, micro, skipped: candidate }, path, true),
      );
      return;
    }
  }

  #addInferred(reader: number, micro: number, skipped: number): void {
    if (++this.#inferredCount > MAX_CLASSIFIED) return;
    const { guarantee, through } = this.#knownThrough(reader, micro, skipped);
    const skippedWrite = { reader, micro, skipped, through };
    if (guarantee === 'writes follow reads') {
      const path = this.#paths.between(skipped, reader, () => true) ?? [];
      this.found.add(guarantee, false, () => explainIndirect(this.#base, skippedWrite, path, false));
    } else
      this.found.add(guarantee, false, () =>
        explainDirect(this.#base, this.#clients, guarantee, skippedWrite, false),
      );
  }

  /**
   * How the reader's client knew of a write. Called only for stale reads, so a linear walk back through the
   * session is fine.
   */
  #knownThrough(
    reader: number,
    micro: number,
    skipped: number,
  ): { readonly guarantee: SessionGuarantee; readonly through: number } {
    const { txns, source } = this.#base;
    if (this.#clients.precedes(skipped, reader)) return { guarantee: 'read your writes', through: skipped };
    let throughOtherKey = -1;
    for (let t = reader; t >= 0; t = predecessor(this.#base, t))
      for (let m = txns.start[t]; m < txns.start[t + 1]; m++) {
        const from = source[m];
        if (from < 0 || !(from === skipped || this.#clients.precedes(skipped, from))) continue;
        if (txns.key[m] !== txns.key[micro]) throughOtherKey = from;
        else if (t !== reader) return { guarantee: 'monotonic reads', through: from };
      }
    return throughOtherKey >= 0
      ? { guarantee: 'monotonic writes', through: throughOtherKey }
      : { guarantee: 'writes follow reads', through: -1 };
  }
}

/** The maximum number of inferred stale reads to classify. */
const MAX_CLASSIFIED = 1000;
/** The number of violations to explain. More would not change the verdict. */
const MAX_EXPLAINED = 8;
