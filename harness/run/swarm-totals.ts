import { escapeControls } from 'knossos-js/results';
import { NO_VERDICT } from '../known-problem.ts';
import { kindOfError } from '../support/error-kinds.ts';
import type { Result, RunVerdict } from '../record/result.ts';
import type { ProblemDescription, SwarmCounts, SwarmTotals } from '../record/plan.ts';
import { knownProblemsIn, standingOf } from '../record/signature.ts';
import { recordedFaults } from '../record/recorded-faults.ts';
import type { Run } from './run-test.ts';
import { annotationsNamed, type Annotation } from '../record/annotations.ts';

export const NO_COUNTS: SwarmCounts = { tests: 0, undecided: 0, operations: 0 };
export const NO_TESTS: SwarmTotals = { ...NO_COUNTS, ok: 0, faults: {} };

/** The contribution of one test to the totals of its swarm. */
export interface SwarmFigures extends Pick<
  SwarmTotals,
  'operations' | 'ok' | 'rarePaths' | 'progressChecks' | 'memberChanges' | 'longestStall'
> {
  /** See {@link standingOf}. */
  readonly standing: RunVerdict | 'known';
  readonly problems: readonly ProblemDescription[];
  /** Why the test had no verdict, if it had none. */
  readonly reason?: string | undefined;
  /** The kinds of fault that were available to the swarm. See {@link PreparedTest.faultKinds}. */
  readonly faultKinds: readonly string[];
  /** The names of the faults that occurred, with one entry per occurrence. */
  readonly faults: readonly string[];
}

/** Returns the reason why a test neither passed nor found a new violation, on one line. */
export function whyNoVerdict({ verdict, symptoms = [], reason = '', reasonKind, evidence }: Result): string {
  if (verdict === 'violation') {
    const others = symptoms.flatMap(({ name, known }) => (known ? [] : name.replace(`${NO_VERDICT}/`, '')));
    return escapeControls(`its violation is known, but there is other bad news (${others.join(', ')})`);
  }
  const missing = reasonKind === 'too little happened' ? evidence.find(({ enough }) => !enough) : undefined;
  const detail = missing ? ` (${missing.what}: ${missing.seen}; required: ${missing.required})` : '';
  return escapeControls(`${reason}${detail}`);
}

const hasNoVerdict = (standing: SwarmFigures['standing']): boolean =>
  standing === 'undecided' || standing === 'could-not-run';

/** Returns how a test ended, in the few words with which its line in the progress of a swarm begins. */
export function outcomeWords(result: Result): string {
  const standing = standingOf(result);
  if (standing === 'known') return result.verdict === 'violation' ? 'a known violation' : 'a known problem';
  return hasNoVerdict(standing) ? 'no verdict' : standing === 'pass' ? 'no violation' : 'a violation';
}

const MAX_REASONS = 3;

const stallOf = ({ metrics: { longestStall } }: Result, seed: number): SwarmTotals['longestStall'] =>
  longestStall?.hadQuorum ? { seconds: longestStall.seconds, what: longestStall.what, seed } : undefined;

export const figuresOf = (
  { plan, result, annotations }: Run,
  faultKinds: readonly string[],
): SwarmFigures => ({
  standing: standingOf(result),
  problems: knownProblemsIn(result.symptoms),
  ...(hasNoVerdict(standingOf(result)) && { reason: whyNoVerdict(result) }),
  operations: result.metrics.operations,
  ok: result.metrics.ok,
  progressChecks: result.metrics.progressChecks,
  memberChanges: annotationsNamed(annotations, 'step').filter(({ details }) => details?.confirmsChange)
    .length,
  longestStall: stallOf(result, plan.seed),
  faultKinds,
  faults: faultsIn(annotations),
  rarePaths: Object.fromEntries(
    (result.properties ?? [])
      .filter(({ source }) => source === 'log')
      .map(({ name, evaluations }) => [name, Number(evaluations > 0)]),
  ),
});

/** Returns the counts with one more test added. */
export function withCounted(
  counts: SwarmCounts,
  { standing, operations }: Pick<SwarmFigures, 'standing' | 'operations'>,
): SwarmCounts {
  const violations = (counts.violations ?? 0) + Number(standing === 'violation');
  const known = (counts.known ?? 0) + Number(standing === 'known');
  return {
    ...(violations > 0 && { violations }),
    ...(known > 0 && { known }),
    tests: counts.tests + 1,
    undecided: counts.undecided + Number(hasNoVerdict(standing)),
    operations: counts.operations + operations,
  };
}

/** Returns the totals with one more test added. */
export function withTest(totals: SwarmTotals, test: SwarmFigures): SwarmTotals {
  const faults = { ...Object.fromEntries(test.faultKinds.map((name) => [name, 0])), ...totals.faults };
  for (const name of test.faults) if (Object.hasOwn(faults, name)) faults[name] = (faults[name] ?? 0) + 1;
  const rarePaths = new Map(Object.entries(totals.rarePaths ?? {}));
  for (const [name, tests] of Object.entries(test.rarePaths ?? {}))
    rarePaths.set(name, (rarePaths.get(name) ?? 0) + tests);
  const { reasons: earlier = [] } = totals;
  const { reason } = test;
  const isNew = reason !== undefined && !earlier.map(kindOfError).includes(kindOfError(reason));
  const reasons = (isNew ? [...earlier, reason] : earlier).slice(0, MAX_REASONS);
  const problems = new Map(totals.problems?.map((problem) => [problem.reason, problem]));
  for (const problem of test.problems)
    problems.set(problem.reason, { ...problem, tests: (problems.get(problem.reason)?.tests ?? 0) + 1 });
  const progressChecks = (totals.progressChecks ?? 0) + (test.progressChecks ?? 0);
  const memberChanges = (totals.memberChanges ?? 0) + (test.memberChanges ?? 0);
  const longestStall =
    (test.longestStall?.seconds ?? 0) > (totals.longestStall?.seconds ?? 0)
      ? test.longestStall
      : totals.longestStall;
  return {
    ...(progressChecks > 0 && { progressChecks }),
    ...(memberChanges > 0 && { memberChanges }),
    ...(longestStall && { longestStall }),
    ...(problems.size > 0 && { problems: [...problems.values()] }),
    ...(reasons.length > 0 && { reasons }),
    ...(rarePaths.size > 0 && { rarePaths: Object.fromEntries(rarePaths) }),
    ...withCounted(totals, test),
    ok: totals.ok + test.ok,
    faults,
  };
}

/**
 * Returns the names of the faults that a probe confirmed, with one entry per occurrence. Steps of scenarios count as
 * the equivalent faults. For example, a step that blocks a link adds `partition`.
 */
function faultsIn(annotations: readonly Annotation[]): readonly string[] {
  const all = recordedFaults(annotations);
  const scenarios = new Set<unknown>(all.flatMap(({ name, isScenario }) => (isScenario ? name : [])));
  const steps = annotationsNamed(annotations, 'step').filter(({ details }) => scenarios.has(details?.fault));
  return [
    ...all.flatMap(({ name, evidence }) => (evidence.outcome === 'confirmed' ? name : [])),
    ...steps.flatMap(({ details }) => details?.actsAs ?? []),
  ];
}
