import { PASSES } from './known.ts';
import type { Campaign } from './nights.ts';
import type { TrendLine } from './trend.ts';

/** What last happened to a signature. */
export interface Finding {
  readonly signature: string;
  /** `returned`: it was fixed before. `again`: it was not. It is also `new` when it is no longer listed as known. */
  readonly kind: 'new' | 'again' | 'returned' | 'fixed';
  /** The first run that showed it in its last night, or the run that confirmed the fix. */
  readonly line: TrendLine;
  /** The last run that showed it. */
  readonly last: TrendLine;
  /** Of each test in which it is not fixed, the last run that showed it. */
  readonly open: readonly TrendLine[];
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
export function findingsOf({ nights, tests }: Campaign): readonly Finding[] {
  // By name, so that the result for a night does not depend on later ones.
  const lines = tests
    .toSorted((a, b) => (a.test < b.test ? -1 : 1))
    .flatMap((test) => test.nights.flatMap(({ runs }) => runs))
    .filter(({ bug }) => bug === undefined);
  const byNight = Map.groupBy(lines, ({ night }) => night);
  const ordered = nights.map((night) => byNight.get(night) ?? []);
  const signatures = new Set(lines.flatMap((line) => line.signatures ?? []));
  return [...signatures].toSorted().flatMap((signature) => follow(signature, ordered) ?? []);
}

function follow(signature: string, nights: readonly (readonly TrendLine[])[]): Finding | undefined {
  const shows = (line: TrendLine): boolean => line.signatures?.includes(signature) === true;
  const open = new Map<string, Evidence>();
  let state: Omit<Finding, 'signature' | 'open'> | undefined;
  for (const runs of nights) {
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
    const line = runs.find(shows);
    if (line !== undefined) {
      // It is not fixed in a night that has shown it.
      if (!open.has(line.test)) open.set(line.test, withRun(undefined, line));
      const isNew = state === undefined || (state.last.known === true && line.known !== true);
      state = { kind: state?.kind === 'fixed' ? 'returned' : isNew ? 'new' : 'again', line, last: line };
    } else if (state !== undefined && confirmed !== undefined && !runs.some(({ test }) => open.has(test))) {
      state = { kind: 'fixed', line: confirmed, last: state.last };
      open.clear();
    }
  }
  return state && { signature, ...state, open: [...open.values()].map(({ last }) => last) };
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
