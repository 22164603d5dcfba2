import { EARLIER_NIGHTS, isFixed, Tally, type Absence } from './absence.ts';
import type { TrendLine } from './trend.ts';

/** What last happened to a signature. All reports and notifications take "new", "returned" and "fixed" from here. */
export interface SignatureState {
  readonly signature: string;
  /** `returned`: it was fixed before. `again`: it was not. It is also `new` when it is no longer listed as known. */
  readonly kind: 'new' | 'again' | 'returned' | 'fixed';
  /** The run that was shrunk in its last night, or else the first that showed it. Or the run that confirmed the fix. */
  readonly line: TrendLine;
  /** The number of nights that have shown it since it was new, or returned. */
  readonly nights: number;
  /** The first run that showed it, or with which it returned. */
  readonly first: TrendLine;
  /** The last run that showed it. */
  readonly last: TrendLine;
  /** The evidence so far from each test in which it is not fixed. */
  readonly open: readonly Absence[];
  /** If it is fixed, the evidence for that from the test of `line`. */
  readonly fixed?: Absence;
  /** The runs that all of this follows from: those of each test, from some nights before it showed the signature to its fix. */
  readonly runs: readonly TrendLine[];
}

/**
 * The state of each signature that any night has shown, apart from those of seeded bugs. O(signatures × runs).
 *
 * A night without a violation does not fix it, because its seeds may miss it. Neither does a pass of the seed that showed it, because
 * any edit can change what a seed gives. It is fixed when {@link isFixed} holds in each test that showed it and still runs.
 */
export function signatureStates(
  all: readonly TrendLine[],
  nights: readonly string[],
): readonly SignatureState[] {
  // By name, so that the result does not depend on the order in which shards or parallel tests end.
  const lines = all
    .filter(({ bug }) => bug === undefined)
    .toSorted((a, b) => Number(a.test > b.test) - Number(a.test < b.test));
  const byNight = Map.groupBy(lines, ({ night }) => night);
  const ordered = nights.map((night) => Map.groupBy(byNight.get(night) ?? [], ({ test }) => test));
  const signatures = new Set(lines.flatMap((line) => line.signatures ?? []));
  return [...signatures].toSorted().flatMap((signature) => follow(signature, ordered) ?? []);
}

/** The runs of a night, by test. */
type NightRuns = ReadonlyMap<string, readonly TrendLine[]>;

function follow(signature: string, nights: readonly NightRuns[]): SignatureState | undefined {
  const shows = (line: TrendLine): boolean => line.signatures?.includes(signature) === true;
  const open = new Map<string, Tally>();
  let state: Omit<SignatureState, 'signature' | 'open' | 'runs'> | undefined;
  const used: TrendLine[] = [];
  for (const [index, night] of nights.entries()) {
    let confirmed: Pick<SignatureState, 'line' | 'fixed'> | undefined;
    const showing: TrendLine[] = [];
    for (const [test, runs] of night) {
      const shown = runs.filter(shows);
      showing.push(...shown);
      if (shown[0] !== undefined && !open.has(test)) {
        const before = nights.slice(0, index).filter((earlier) => earlier.has(test));
        const earlier = before.slice(-EARLIER_NIGHTS).map((one) => one.get(test) ?? []);
        used.push(...earlier.flat());
        open.set(test, new Tally(signature, shown[0], earlier));
      }
      const tally = open.get(test);
      if (tally === undefined) continue;
      used.push(...runs);
      tally.add(runs);
      if (!isFixed(tally.absence)) continue;
      open.delete(test);
      confirmed = { line: runs.at(-1) as TrendLine, fixed: tally.absence };
    }
    // An earlier one may be from a killed night.
    const line = showing.find(({ shrunk }) => shrunk !== undefined) ?? showing[0];
    if (line !== undefined) {
      const isNew = state === undefined || (state.last.known === true && line.known !== true);
      const kind = state?.kind === 'fixed' ? 'returned' : isNew ? 'new' : 'again';
      const first = state === undefined || kind === 'returned' ? line : state.first;
      state = { kind, first, nights: kind === 'again' ? (state?.nights ?? 0) + 1 : 1, line, last: line };
    } else if (
      state !== undefined &&
      confirmed !== undefined &&
      !night.keys().some((test) => open.has(test))
    ) {
      state = { ...state, kind: 'fixed', ...confirmed };
      open.clear();
    }
  }
  return state && { signature, ...state, open: [...open.values()].map(({ absence }) => absence), runs: used };
}
