/** Decides whether a fault excuses the failure of a process. docs/reference/crashes.md states the same rules. */
import type { ExitStatus, Release } from '../../runtime.ts';
import type { CrashCause } from '../../support/crash-cause.ts';

/** A fault that affected a node at the time of its failure. */
export interface Excuse {
  readonly fault: string;
  /** True if the fault damaged or denied a resource. Otherwise it only kills or stops nodes. */
  readonly deniesResource: boolean;
}

/** The failure of a process that Labrys had not told to end, with what was happening to its node. */
export interface ProcessFailure extends CrashCause {
  /** The status of the node's main process. It is undefined if that is still running, or the runtime cannot tell. */
  readonly exitStatus: ExitStatus | undefined;
  /** True if the node was starting while a fault was active or another node was down. */
  readonly wasHindered: boolean;
  /** True if the node was being removed from the cluster, or added to it. */
  readonly wasChangingMembership: boolean;
  /** The version that the node failed to start with, if it had just been installed. */
  readonly release: Release | undefined;
}

/**
 * What a failure counts as:
 * - `crash`: nothing excuses it.
 * - `stop`: it was deliberate, and `why` completes the sentence that lists it.
 * - `refusal`: the node declined to run another version, so that the upgrade was not tested.
 * - `kill`: a fault has ended the node by other means than a signal from Labrys.
 */
export type Ruling =
  | { readonly is: 'crash' | 'refusal' | 'kill' }
  | { readonly is: 'stop'; readonly why: string };

/** Returns the fault that has denied a resource. If there are several, the one that began last is the likeliest cause. */
export const denialIn = (excuses: readonly Excuse[]): string | undefined =>
  excuses.findLast(({ deniesResource }) => deniesResource)?.fault;

/** @param failStops see {@link System.failStops} */
export function rulingOn(
  failure: ProcessFailure,
  excuses: readonly Excuse[],
  failStops: readonly RegExp[] = [],
): Ruling {
  const { kind, message = failure.lastLine ?? '', title, place, exitStatus, isBusError } = failure;
  const denial = denialIn(excuses);
  const isDeclared = failStops.some((pattern) => [message, title].some((text) => text.search(pattern) >= 0));
  const isKilled = kind === 'stop' && exitStatus?.signal === 'SIGKILL';
  if (isKilled && !failure.release && excuses.some(({ deniesResource }) => !deniesResource))
    return { is: 'kill' };
  if (denial !== undefined && (kind === 'stop' || (kind === 'assertion' && (isDeclared || isBusError))))
    return { is: 'stop', why: `because of ${denial}` };
  if (kind !== 'stop') return { is: 'crash' };
  if (failure.release) return { is: 'refusal' };
  if (excuses.length > 0 && place === undefined && !exitStatus?.code) return { is: 'kill' };
  if (failure.wasChangingMembership) return { is: 'stop', why: 'while its membership was being changed' };
  return failure.wasHindered ? { is: 'stop', why: 'while it was starting during a fault' } : { is: 'crash' };
}
