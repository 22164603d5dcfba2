/** The four session guarantees (Terry et al. 1994). */
export type SessionGuarantee =
  | 'read your writes'
  | 'monotonic reads'
  | 'monotonic writes'
  | 'writes follow reads';

/** A read that returned an older version than its client's guarantee allows. */
export interface StaleRead {
  readonly guarantee: SessionGuarantee;
  /** Whether the returned version is certainly older, rather than by causality or time. */
  readonly certain: boolean;
  readonly key: number;
  readonly transactions: readonly number[];
  readonly explanation: string;
}

/** The number of stale reads explained per guarantee. */
const MAX_EXPLAINED = 8;

/** Counts stale reads by guarantee, and explains the first few of each. */
export class StaleReads {
  readonly #explained = new Map<string, StaleRead[]>();
  readonly #counts = new Map<string, number>();

  add(
    guarantee: SessionGuarantee,
    certain: boolean,
    explain: () => Omit<StaleRead, 'guarantee' | 'certain'>,
  ): void {
    const kind = `${guarantee} ${certain}`;
    this.#counts.set(kind, this.count(guarantee, certain) + 1);
    const explained = this.#explained.get(kind) ?? [];
    this.#explained.set(kind, explained);
    if (explained.length < MAX_EXPLAINED) explained.push({ guarantee, certain, ...explain() });
  }

  count(guarantee: SessionGuarantee, certain: boolean): number {
    return this.#counts.get(`${guarantee} ${certain}`) ?? 0;
  }

  of(guarantee: SessionGuarantee, certain: boolean): readonly StaleRead[] {
    return this.#explained.get(`${guarantee} ${certain}`) ?? [];
  }
}
