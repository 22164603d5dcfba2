import type { TrendLine } from './trend.ts';

/** How often the seed that last showed a violation must run without it, at least, before the violation counts as fixed. */
export const PASSES = 3;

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
  /** Of each test in which it is not fixed, the last run that showed it. */
  readonly open: readonly TrendLine[];
  /** The runs that all of this follows from: those of each test, from a night that showed it to its fix. */
  readonly runs: readonly TrendLine[];
}

/** A signature in one test, since it last appeared there after a fix. */
interface Evidence {
  readonly last: TrendLine;
  /** The runs and repetitions from the first one that showed it to `last`, and how many of them showed it. */
  readonly runs: number;
  readonly shown: number;
  /** The runs after `last`, and those of them with its seed. */
  later: number;
  passes: number;
}

/**
 * The state of each signature that any night has shown, apart from those of seeded bugs. O(signatures × runs).
 *
 * A night without a violation does not fix it, because other seeds may miss it. It is fixed when the seed that last showed it has
 * run {@link PASSES} times without it, in each test that showed it and still runs. If only one of n runs had shown it, the seed
 * must run n times as often.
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
  const ordered = nights.map((night) => byNight.get(night) ?? []);
  const signatures = new Set(lines.flatMap((line) => line.signatures ?? []));
  return [...signatures].toSorted().flatMap((signature) => follow(signature, ordered) ?? []);
}

function follow(signature: string, nights: readonly (readonly TrendLine[])[]): SignatureState | undefined {
  const shows = (line: TrendLine): boolean => line.signatures?.includes(signature) === true;
  const open = new Map<string, Evidence>();
  let state: Omit<SignatureState, 'signature' | 'open' | 'runs'> | undefined;
  const used: TrendLine[] = [];
  for (const runs of nights) {
    const tests = new Set([...open.keys(), ...runs.filter(shows).map(({ test }) => test)]);
    used.push(...runs.filter(({ test }) => tests.has(test)));
    let confirmed: TrendLine | undefined;
    for (const line of runs) {
      const evidence = open.get(line.test);
      if (shows(line)) open.set(line.test, withRun(evidence, line));
      else if (evidence !== undefined && isEvidence(line, runs)) {
        evidence.later++;
        if (line.seed === evidence.last.seed) evidence.passes++;
        if (evidence.passes * evidence.shown < PASSES * evidence.runs) continue;
        open.delete(line.test);
        confirmed = line;
      }
    }
    // An earlier one may be from a killed night.
    const line = runs.find((run) => shows(run) && run.shrunk !== undefined) ?? runs.find(shows);
    if (line !== undefined) {
      // It is not fixed in a night that has shown it.
      if (!open.has(line.test)) open.set(line.test, withRun(undefined, line));
      const isNew = state === undefined || (state.last.known === true && line.known !== true);
      const kind = state?.kind === 'fixed' ? 'returned' : isNew ? 'new' : 'again';
      const first = state === undefined || kind === 'returned' ? line : state.first;
      state = { kind, first, nights: kind === 'again' ? (state?.nights ?? 0) + 1 : 1, line, last: line };
    } else if (state !== undefined && confirmed !== undefined && !runs.some(({ test }) => open.has(test))) {
      state = { ...state, kind: 'fixed', line: confirmed };
      open.clear();
    }
  }
  return state && { signature, ...state, open: [...open.values()].map(({ last }) => last), runs: used };
}

/** After a fix, the seed may be undecided for good, because a fault no longer applies. Then another seed must have passed. */
const isEvidence = ({ test, verdict }: TrendLine, night: readonly TrendLine[]): boolean =>
  verdict === 'undecided'
    ? night.some((line) => line.test === test && line.verdict === 'pass')
    : verdict !== 'could-not-run';

function withRun(before: Evidence | undefined, line: TrendLine): Evidence {
  const { runs = 0, shown = 0, later = 0 } = before ?? {};
  const { of = 0, violations = 0 } = line.replays ?? {};
  return { last: line, runs: runs + later + 1 + of, shown: shown + 1 + violations, later: 0, passes: 0 };
}
