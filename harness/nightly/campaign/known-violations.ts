import type { KnownViolation } from '../../config.ts';
import { hardestOf, type Absence } from '../../report/trend/absence.ts';
import type { SignatureState } from '../../report/trend/signature-states.ts';
import type { NightPlan } from './night-plan.ts';
import { covers } from '../../report/trend/signature.ts';
import type { TrendLine } from '../../report/trend/trend.ts';

export interface KnownStatus {
  readonly entry: KnownViolation;
  /**
   * The state of the known violation after the latest nightly run:
   *
   * - `shown`: it was found, and is accepted.
   * - `expired`: it was found, and is no longer accepted.
   * - `absent`: it was not found, which may be due to chance.
   * - `fixed`: all of its signatures are fixed (see {@link SignatureState}), so the entry should be removed.
   * - `missed`: it was not found, even though the entry is `required`.
   * - `not run`: none of the tests that ran has ever shown it.
   */
  readonly state: 'shown' | 'expired' | 'absent' | 'fixed' | 'missed' | 'not run';
  /**
   * If the state is `absent` or `fixed`, the evidence that the violation is gone, such as the number of runs without
   * it.
   */
  readonly absence?: Absence;
}

/** Returns whether a day, such as `2026-12-31`, had already passed when the given nightly run began. */
const isOver = (day: string, night: string): boolean => night.slice(0, 10) > day;

/**
 * Returns the signatures of the known violations that have not expired.
 *
 * @param night The name of a nightly run, or any other text that begins with a date. The default is the current date.
 */
export const acceptedSignatures = (
  known: readonly KnownViolation[] = [],
  night = new Date().toISOString(),
): readonly string[] => known.flatMap(({ signature, until }) => (isOver(until, night) ? [] : signature));

/**
 * Returns whether every violation of a run is on the list of known violations. Entries that have expired do not count.
 */
export function isKnown({ signatures = [] }: TrendLine, { known, night }: NightPlan): boolean {
  const accepted = acceptedSignatures(known, night);
  return (
    signatures.length > 0 &&
    signatures.every((found) => accepted.some((signature) => covers({ signature }, found)))
  );
}

/**
 * Returns whether the violation with this signature appeared in the latest nightly run, and is tolerated because the
 * configuration lists it as known.
 */
export const isAccepted = (known: readonly KnownStatus[], signature: string): boolean =>
  known.some(({ entry, state }) => state === 'shown' && covers(entry, signature));

/** Returns the state of each known violation after the nightly run with the given plan. */
export function knownStatus(
  { known, night, shard }: NightPlan,
  lines: readonly TrendLine[],
  states: readonly SignatureState[],
): KnownStatus[] {
  const tonight = new Set(lines.flatMap((line) => (line.night === night ? [line.test] : [])));
  return known.map((entry): KnownStatus => {
    const shown = lines.filter(({ signatures }) => signatures?.some((found) => covers(entry, found)));
    if (shown.some((line) => line.night === night))
      return { entry, state: isOver(entry.until, night) ? 'expired' : 'shown' };
    // Do not report a required violation as missed on the basis of one shard, because the test that shows it may belong
    // to another shard.
    if (entry.required && shard === undefined) return { entry, state: 'missed' };
    if (!shown.some(({ test, bug }) => bug === undefined && tonight.has(test)))
      return { entry, state: 'not run' };
    const covered = states.filter(({ signature }) => covers(entry, signature));
    const open = covered.flatMap((state) => state.open.filter(({ last }) => tonight.has(last.test)));
    if (open.length > 0) return { entry, state: 'absent', absence: hardestOf(open) };
    return { entry, state: 'fixed', absence: hardestOf(covered.flatMap(({ fixed }) => fixed ?? [])) };
  });
}

/**
 * Returns whether the absence of a known violation fails the nightly run. That happens if the violation has been fixed,
 * so its entry should be removed, or if the entry requires the violation to be found.
 */
export const isUnmet = ({ state }: KnownStatus): boolean => state === 'fixed' || state === 'missed';
