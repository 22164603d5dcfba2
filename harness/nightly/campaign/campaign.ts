import type { ProblemDescription } from '../../record/plan.ts';
import type { RunVerdict } from '../../record/result.ts';
import { knownProblemsIn, standingOf } from '../../record/signature.ts';
import { bySeverity } from '../../report/headline.ts';
import { hardestOf, type Absence } from '../../report/trend/absence.ts';
import { signatureStates, type SignatureState } from '../../report/trend/signature-states.ts';
import { knownStatus, type KnownStatus } from './known-violations.ts';
import { joinNights, testsOf, type NightPlan } from './night-plan.ts';
import { isNight, knownAs, type Searched, type TrendLine } from '../../report/trend/trend.ts';

/**
 * The result of a test in one nightly run, across all of its seeds. `known` means that everything that went wrong is a
 * known problem. For a test with a seeded bug, `found` and `missed` say whether the bug was
 * detected.
 */
export type NightOutcome = RunVerdict | 'known' | 'found' | 'missed';

/** The runs and the outcome of one test in one nightly run. */
export interface Night {
  /** The name of the nightly run. See {@link TrendLine.night}. */
  readonly night: string;
  readonly outcome: NightOutcome;
  /** The run with the worst verdict, which determines the outcome. */
  readonly worst: TrendLine;
  readonly runs: readonly TrendLine[];
  readonly searched?: Searched;
}

export interface CampaignTest {
  /** The test's command line, without the seed. See {@link TrendLine.test}. */
  readonly test: string;
  /** The nightly runs that included this test, oldest first. */
  readonly nights: readonly Night[];
  /**
   * How the test's result changed in the latest nightly run. It is absent if the result is both expected and unchanged.
   */
  readonly change?: Change;
  /**
   * The evidence that an earlier violation is gone, such as the number of runs without it. It is set if `change` is
   * `fixed` or `not seen`. If the test had several violations, it describes the violation that needs the most
   * additional runs to count as fixed.
   */
  readonly absence?: Absence;
}

export type Change =
  | {
      readonly kind:
        | 'new'
        | 'returned'
        | 'fixed'
        | 'missed'
        | 'undecided'
        | 'could-not-run'
        | 'not run'
        | 'known';
    }
  /** An earlier violation did not appear this time, which may be due to chance. */
  | { readonly kind: 'not seen' }
  /** A violation is still present. `nights` is the number of nightly runs that have shown it. */
  | { readonly kind: 'still'; readonly nights: number };

/** The kinds of change, from most to least urgent. Tests are listed in this order. */
const URGENCY = [
  'new',
  'returned',
  'missed',
  'still',
  'could-not-run',
  'undecided',
  'not run',
  'not seen',
  'fixed',
  'known',
] as const;

const urgency = ({ change }: CampaignTest): number =>
  change === undefined ? URGENCY.length : URGENCY.indexOf(change.kind);

export interface Campaign {
  /**
   * The names of the nightly runs, oldest first. If the results contain no nightly runs, this lists the days on which
   * tests ran instead.
   */
  readonly nights: readonly string[];
  /** The tests, sorted by urgency and then by name. */
  readonly tests: readonly CampaignTest[];
  /** The tests that the latest nightly run was supposed to run, but did not. */
  readonly missing: readonly string[];
  /** The status of each known violation in the configuration. */
  readonly known: readonly KnownStatus[];
  readonly states: readonly SignatureState[];
}

/**
 * Groups the lines of `trend.jsonl` by test and by nightly run, and compares the latest nightly run with the earlier
 * ones.
 *
 * @param plan the plan of the latest nightly run, if there is one
 */
export function campaignOf(all: readonly TrendLine[], plan?: NightPlan): Campaign {
  const ofNights = all.filter(({ night }) => isNight(night));
  const lines = (ofNights.length > 0 ? ofNights : all).filter(({ isRetried }) => !isRetried);
  // Order the nightly runs as they appear in `trend.jsonl` rather than by date, because the clock may have been wrong.
  // The latest nightly run may not appear in the file yet.
  const earlier = new Set(lines.map(({ night }) => night));
  if (plan !== undefined) earlier.delete(plan.night);
  const nights = [...earlier, ...(plan === undefined ? [] : [plan.night])];
  const states = signatureStates(
    lines,
    nights,
    plan?.tests.map(({ test }) => test),
  );
  const known = plan === undefined ? [] : knownStatus(plan, lines, states);
  const unexpected = states.filter((state) => !isAccepted(state, nights));
  const fresh = new Set(unexpected.flatMap(({ kind, line }) => (isFresh({ kind }) ? [line] : [])));
  const byTest = Map.groupBy(lines, ({ test }) => test);
  const tests = [...byTest].map(([test, linesOfTest]): CampaignTest => {
    const byNight = Map.groupBy(linesOfTest, ({ night }) => night);
    const nightsOfTest = nights.flatMap((night) => {
      const linesOfNight = byNight.get(night);
      return linesOfNight === undefined ? [] : [nightOf(night, linesOfNight, fresh)];
    });
    const change = changeOf(nightsOfTest, nights, unexpected);
    return {
      test,
      nights: nightsOfTest,
      change,
      absence: absenceOf(test, change, unexpected, nights.at(-1)),
    };
  });
  return {
    nights,
    tests: tests.toSorted((a, b) => urgency(a) - urgency(b) || (a.test < b.test ? -1 : 1)),
    missing: plan === undefined ? [] : missingOf(plan, lines),
    known,
    states,
  };
}

/**
 * Returns the state of a results directory after its latest nightly run, given the run summaries from `trend.jsonl` and
 * the plans of the nightly runs. Nightly runs that overlapped in time are combined into one.
 */
export function lastNightOf(lines: readonly TrendLine[], [first, ...others]: readonly NightPlan[]): Campaign {
  if (first === undefined) return campaignOf(lines);
  const joined = joinNights([first, ...others], lines);
  return campaignOf(joined.lines, joined.plan);
}

/** Returns the tests that ran in the latest nightly run. */
export const ranLast = ({ nights, tests }: Campaign): readonly CampaignTest[] =>
  tests.filter((test) => test.nights.at(-1)?.night === nights.at(-1));

/** Returns whether a violation appeared in the latest of these nightly runs, and was known each time. */
export const isAccepted = ({ signature, last }: SignatureState, nights: readonly string[]): boolean =>
  last.night === nights.at(-1) && knownAs(last, signature) !== undefined;

/** Returns whether a violation is new, or has reappeared after being fixed. */
export const isFresh = (change: Pick<Change | SignatureState, 'kind'> | undefined): boolean =>
  change?.kind === 'new' || change?.kind === 'returned';

function missingOf(plan: NightPlan, lines: readonly TrendLine[]): readonly string[] {
  const ran = new Set(lines.flatMap(({ night, test }) => (night === plan.night ? [test] : [])));
  return testsOf(plan).filter((test) => !ran.has(test));
}

/**
 * Summarizes the runs of one test in one nightly run.
 *
 * @param fresh the runs that showed a new violation. If several runs have a violation, one of these is chosen to
 * represent the test.
 */
function nightOf(night: string, runs: readonly TrendLine[], fresh: ReadonlySet<TrendLine>): Night {
  const severity = (line: TrendLine): number => {
    const standing = standingOf(line);
    return standing === 'known' ? bySeverity.length - 1.5 : bySeverity.indexOf(standing);
  };
  // A run that was cut short by the time budget says nothing about the system, so it counts only if there are no other
  // runs.
  const complete = runs.filter(({ budgetEndedBefore }) => budgetEndedBefore !== 'verdict');
  const counted = complete.length > 0 ? complete : runs;
  // If all runs passed, choose the last one, because the directories of the earlier passing runs have been removed.
  const [worst] = (
    counted.every(({ verdict }) => verdict === 'pass') ? counted.toReversed() : counted
  ).toSorted(
    (a, b) =>
      severity(a) - severity(b) ||
      Number(fresh.has(b)) - Number(fresh.has(a)) ||
      Number(!!b.swarm) - Number(!!a.swarm),
  ) as [TrendLine];
  const searched = runs.findLast((run) => run.searched)?.searched;
  return { night, outcome: outcomeOf(worst), worst, runs, searched };
}

/** Returns the outcome of a single run. For a test with a seeded bug, a violation is the expected result. */
export function outcomeOf(line: TrendLine): NightOutcome {
  const standing = standingOf(line);
  if (line.bug === undefined || standing === 'could-not-run') return standing;
  return standing === 'violation' ? 'found' : 'missed';
}

/** Returns the violations of a test that are neither fixed nor listed as known. */
const openIn = (test: string, states: readonly SignatureState[]): readonly Absence[] =>
  states.flatMap(({ signature, open }) =>
    open.filter(({ last }) => last.test === test && !knownAs(last, signature)),
  );

/** Returns the violations whose fix was confirmed by this test in the given nightly run. */
const fixedIn = (test: string, states: readonly SignatureState[], night?: string): readonly Absence[] =>
  states.flatMap(({ fixed, line }) => (fixed && line.test === test && line.night === night ? [fixed] : []));

function absenceOf(
  test: string,
  change: Change | undefined,
  states: readonly SignatureState[],
  night: string | undefined,
): Absence | undefined {
  if (change?.kind === 'not seen') return hardestOf(openIn(test, states));
  return change?.kind === 'fixed' ? hardestOf(fixedIn(test, states, night)) : undefined;
}

/**
 * Determines how a test's result changed in the latest nightly run.
 *
 * @param all the names of all nightly runs in which any test ran
 */
function changeOf(
  nights: readonly Night[],
  all: readonly string[],
  states: readonly SignatureState[],
): Change | undefined {
  const last = nights.at(-1) as Night;
  if (last.night !== all.at(-1)) return last.night === all.at(-2) ? { kind: 'not run' } : undefined;
  switch (last.outcome) {
    case 'violation': {
      const shown = states.filter(
        ({ signature, line }) =>
          line.night === last.night && last.runs.some((run) => run.signatures?.includes(signature)),
      );
      if (shown.length === 0 || shown.some(({ kind }) => kind === 'new')) return { kind: 'new' };
      if (shown.some(isFresh)) return { kind: 'returned' };
      return { kind: 'still', nights: Math.max(...shown.map((state) => state.nights)) };
    }
    case 'missed':
    case 'undecided':
    case 'could-not-run':
      return { kind: last.outcome };
    case 'found':
      return undefined;
    case 'known':
    case 'pass': {
      // A test does not count as fixed while any of its other violations may still be present.
      if (openIn(last.worst.test, states).length > 0) return { kind: 'not seen' };
      if (fixedIn(last.worst.test, states, last.night).length > 0) return { kind: 'fixed' };
      return last.outcome === 'known' && isNewlyKnown(nights) ? { kind: 'known' } : undefined;
    }
  }
}

/**
 * Returns whether a test's known result is news. It is if the test had a violation in its previous nightly run, or if it shows a
 * known problem that none of its earlier nightly runs showed. Random tests often alternate between passing and showing
 * a known problem, which is no change.
 */
function isNewlyKnown(nights: readonly Night[]): boolean {
  const previous = nights.at(-2)?.outcome;
  if (previous === undefined) return false;
  if (previous === 'violation') return true;
  const earlier = new Set(problemsOf(nights.slice(0, -1)).map(({ reason }) => reason));
  return problemsOf(nights.slice(-1)).some(({ reason }) => !earlier.has(reason));
}

/** Returns the known problems that a test showed in these nightly runs. */
export const problemsOf = (nights: readonly Night[]): readonly ProblemDescription[] =>
  knownProblemsIn(nights.flatMap(({ runs }) => runs.flatMap(({ symptoms = [] }) => symptoms)));
