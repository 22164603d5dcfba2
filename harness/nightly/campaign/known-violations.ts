import { covers, hasExpired, type KnownEntry } from '../../known-problem.ts';
import type { Symptom } from '../../record/result.ts';
import { isViolation, standingOf } from '../../record/signature.ts';
import { hardestOf, type Absence } from '../../report/trend/absence.ts';
import type { SignatureState } from '../../report/trend/signature-states.ts';
import type { NightPlan } from './night-plan.ts';
import type { TrendLine } from '../../report/trend/trend.ts';

export interface KnownStatus {
  readonly entry: KnownEntry;
  /**
   * The state of the known violation after the latest nightly run:
   *
   * - `shown`: it was found, and is accepted.
   * - `expired`: it was found, and is no longer accepted.
   * - `absent`: it was not found, which may be due to chance.
   * - `fixed`: all of its signatures are fixed (see {@link SignatureState}), so the entry should be removed.
   * - `missed`: it was not found, even though the entry is `required`.
   * - `not run`: none of the tests that ran has ever shown it, or it is not a violation, so no fix is tracked.
   */
  readonly state: 'shown' | 'expired' | 'absent' | 'fixed' | 'missed' | 'not run';
  /**
   * If the state is `absent` or `fixed`, the evidence that the violation is gone, such as the number of runs without
   * it.
   */
  readonly absence?: Absence;
}

/** Returns whether known problems account for everything that went wrong in a run. */
export const isKnown = (line: TrendLine): boolean => standingOf(line) === 'known';

/** Returns the signatures of a run's violations, and of its reasons for having no verdict. */
export const allSignaturesOf = ({ signatures = [], symptoms = [] }: TrendLine): readonly string[] => [
  ...signatures,
  ...symptoms.map(({ name }) => name).filter((name) => !isViolation(name)),
];

/** Returns whether a run has a symptom with an entry's signature that may be the entry's problem. */
const shows = (line: TrendLine, entry: KnownEntry): boolean =>
  allSignaturesOf(line).some((found) => {
    const symptoms = line.symptoms?.filter(({ name }) => name === found) ?? [];
    const isOther = ({ known }: Symptom): boolean =>
      known ? known.reason !== entry.reason : line.unmatchedProblems?.includes(entry.reason) === true;
    return covers(entry, found) && !(entry.when && symptoms.length > 0 && symptoms.every(isOther));
  });

/** Returns the state of each known violation after the nightly run with the given plan. */
export function knownStatus(
  { known, night, shard, tests }: NightPlan,
  lines: readonly TrendLine[],
  states: readonly SignatureState[],
): KnownStatus[] {
  const tonight = new Set(lines.flatMap((line) => (line.night === night ? [line.test] : [])));
  const current = tonight.union(new Set(tests.map(({ test }) => test)));
  // A problem with several signatures has an entry for each, and any of them satisfies `required`.
  const isShown = (entry: KnownEntry): boolean =>
    lines.some((line) => line.night === night && shows(line, entry));
  const problems = new Set(
    known.filter((entry) => entry.required && isShown(entry)).map(({ reason }) => reason),
  );
  return known.map((entry): KnownStatus => {
    const shown = lines.filter((line) => shows(line, entry));
    if (isShown(entry)) return { entry, state: hasExpired(entry, night) ? 'expired' : 'shown' };
    // One shard cannot tell that a violation was missed or fixed, because the test that shows it may belong to another.
    if (entry.required && shard === undefined && !problems.has(entry.reason))
      return { entry, state: 'missed' };
    if (
      !isViolation(entry.signature) ||
      !shown.some(({ test, bug }) => bug === undefined && tonight.has(test))
    )
      return { entry, state: 'not run' };
    const covered = states.filter(({ signature }) => covers(entry, signature));
    if (covered.length === 0) return { entry, state: 'not run' };
    const open = covered.flatMap((state) => state.open.filter(({ last }) => current.has(last.test)));
    if (open.length > 0) return { entry, state: 'absent', absence: hardestOf(open) };
    if (shard !== undefined) return { entry, state: 'absent' };
    // If the known problem has appeared since, the fix concerns another bug with the same signature.
    if (!covered.some(({ last }) => last.night === shown.at(-1)?.night && shows(last, entry)))
      return { entry, state: 'absent' };
    return { entry, state: 'fixed', absence: hardestOf(covered.flatMap(({ fixed }) => fixed ?? [])) };
  });
}

/**
 * Returns whether the absence of a known violation fails the nightly run. That happens if the violation has been fixed,
 * so its entry should be removed, or if the entry requires the violation to be found.
 */
export const isUnmet = ({ state }: KnownStatus): boolean => state === 'fixed' || state === 'missed';
