import { EARLIER_NIGHTS, isFixed, Tally, type Absence } from './absence.ts';
import { knownAs, showsAgain, type TrendLine } from './trend.ts';

/**
 * The latest status of one kind of violation, which is identified across runs by its signature. All reports and
 * notifications use this status to decide whether a violation is "new", "returned" or "fixed".
 */
export interface SignatureState {
  readonly signature: string;
  /**
   * `returned` means that the violation reappeared after it was fixed, and `again` that it recurred without having been
   * fixed. A violation also becomes `new` when it is removed from the list of known violations.
   */
  readonly kind: 'new' | 'again' | 'returned' | 'fixed';
  /**
   * The run that reports cite for this violation. If the violation is fixed, this is the run that confirmed the fix.
   * Otherwise, it is a run from the last night on which the violation occurred. A run that was shrunk is preferred, and
   * failing that, the night's first run with the violation is used.
   */
  readonly line: TrendLine;
  /** The number of nights on which the violation has occurred since it was last classified as `new` or `returned`. */
  readonly nights: number;
  /** The run in which the violation first appeared, or in which it reappeared after a fix. */
  readonly first: TrendLine;
  /** The last run that showed the violation. */
  readonly last: TrendLine;
  /**
   * Lists the tests in which the violation does not count as fixed yet. For each test, it records how many runs have
   * completed without the violation, and how many are needed.
   */
  readonly open: readonly Absence[];
  /**
   * If the violation is fixed, the counts that confirmed the fix, such as the number of runs without the violation. The
   * counts are for the test whose run is summarized in the `line` field.
   */
  readonly fixed?: Absence;
  /**
   * The runs from which this status was derived. For each affected test, the runs begin a few nights before the
   * violation appeared, and end when the violation was fixed.
   */
  readonly runs: readonly TrendLine[];
}

/**
 * Returns the status of every kind of violation that a nightly run has shown, except for seeded bugs and the problems
 * that a system itself declares as known, which the user is not expected to fix. Each kind is identified by its
 * signature. Takes O(signatures × runs) time.
 *
 * A single night without the violation does not prove a fix, because that night's seeds may simply miss it. It is not
 * enough for the original seed to pass either, because any edit can change what a seed produces. A violation counts as
 * fixed once {@link isFixed} holds for all the affected tests, apart from any that are no longer run.
 *
 * @param planned the tests of the last night, including those that belong to another shard or did not get to run
 */
export function signatureStates(
  all: readonly TrendLine[],
  nights: readonly string[],
  planned: readonly string[] = [],
): readonly SignatureState[] {
  // Sort by test name, so that the result does not depend on the order in which shards or parallel tests finish.
  const lines = all
    .filter(({ bug }) => bug === undefined)
    .toSorted((a, b) => Number(a.test > b.test) - Number(a.test < b.test));
  const byNight = Map.groupBy(lines, ({ night }) => night);
  const ordered = nights.map((night) => Map.groupBy(byNight.get(night) ?? [], ({ test }) => test));
  const lastNights = new Map(
    ordered.flatMap((night, index) => [...night.keys()].map((test) => [test, index])),
  );
  for (const test of planned) lastNights.set(test, nights.length - 1);
  const signatures = new Set(lines.flatMap((line) => line.signatures ?? []));
  return [...signatures].toSorted().flatMap((signature) => follow(signature, ordered, lastNights) ?? []);
}

/** The runs that belong to one nightly run, grouped by test. */
type NightRuns = ReadonlyMap<string, readonly TrendLine[]>;

/** @param lastNights the index of the last night of each test, after which it is no longer run */
function follow(
  signature: string,
  nights: readonly NightRuns[],
  lastNights: ReadonlyMap<string, number>,
): SignatureState | undefined {
  const open = new Map<string, Tally>();
  let state: Omit<SignatureState, 'signature' | 'open' | 'runs'> | undefined;
  let lastShown = -1;
  const used: TrendLine[] = [];
  /** Returns the counts of the tests that have shown the same bug as the last run with the violation. */
  const absences = (): Absence[] =>
    [...open.values()]
      .map(({ absence }) => absence)
      .filter(({ last }) => showsAgain(last, signature, state?.last));
  for (const [index, night] of nights.entries()) {
    let confirmed: Pick<SignatureState, 'line' | 'fixed'> | undefined;
    const showing: TrendLine[] = [];
    for (const [test, runs] of night) {
      const last = open.get(test)?.absence.last ?? (state?.kind === 'fixed' ? undefined : state?.last);
      const shown = runs.filter((line) => showsAgain(line, signature, last));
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
    // Another test may show a known problem with this signature, which says nothing about an unfixed violation.
    const unfixed = [
      state?.kind === 'fixed' ? undefined : state?.last,
      ...open.values().map(({ absence }) => absence.last),
    ];
    const line = bestExample(
      showing.filter((one) => unfixed.every((last) => showsAgain(one, signature, last))),
      signature,
    );
    if (line !== undefined) {
      lastShown = index;
      const isNew = state === undefined || (knownAs(state.last, signature) && !knownAs(line, signature));
      const kind = state?.kind === 'fixed' ? 'returned' : isNew ? 'new' : 'again';
      // A violation that a listed problem does not match is another bug, which has no past yet.
      const isOther = isNew && state !== undefined && !showsAgain(state.last, signature, line);
      const first = state === undefined || kind === 'returned' || isOther ? line : state.first;
      state = { kind, first, nights: kind === 'again' ? (state?.nights ?? 0) + 1 : 1, line, last: line };
    } else if (
      state !== undefined &&
      confirmed !== undefined &&
      !absences().some(({ last }) => (lastNights.get(last.test) as number) >= index)
    ) {
      state = { ...state, kind: 'fixed', ...confirmed };
      open.clear();
    }
  }
  const known = state && knownAs(state.last, signature);
  if (state === undefined || known?.source === 'system') return undefined;
  // A known problem may have several signatures, and it is followed only through those that it showed last.
  const later = known ? nights.slice(lastShown + 1).flatMap((night) => [...night.values()].flat()) : [];
  if (later.some(({ symptoms }) => symptoms?.some((one) => one.known?.reason === known?.reason)))
    return undefined;
  return { signature, ...state, open: absences(), runs: used };
}

/**
 * Returns the run to cite for a violation. A run in which it is not known comes first, and then a run that was shrunk.
 * The latter is not always the first run, because that may be left over from a nightly run that was killed.
 */
function bestExample(showing: readonly TrendLine[], signature: string): TrendLine | undefined {
  const unknown = showing.filter((line) => !knownAs(line, signature));
  const runs = unknown.length > 0 ? unknown : showing;
  return runs.find(({ shrunk }) => shrunk !== undefined) ?? runs[0];
}
