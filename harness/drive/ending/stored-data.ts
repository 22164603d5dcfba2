/** Records what a system's own checks say about its stored data. See {@link System.verify}. */
import { violationIn } from '../../support/inspect-error.ts';
import { extendedWhileBusy } from '../start/ready.ts';
import type { DriveRequest } from '../request.ts';
import { messageOf, withTimeout } from '../timeout.ts';

/** The name of the check, in annotations and results. */
export const STORED_DATA = 'stored data';
/** How long the final check may take on an idle machine, including its repetitions, in milliseconds. */
const VERIFY_MS = 60_000;
const RETRY_MS = 1000;

type Request = Pick<DriveRequest, 'plan' | 'faults' | 'recorder'>;

/** Returns whether the test damages files on purpose, in which case a node's stored data may well be wrong. */
const damagesFiles = ({ plan, faults }: Request): boolean =>
  faults.some(
    ({ name, outsideFaultModel }) => outsideFaultModel && plan.faults.some(({ fault }) => fault === name),
  );

/**
 * Records an error as a violation if it is a {@link Violation}, and returns whether it did so.
 *
 * @param during the maintenance command that threw the error, unless the final check did. Each command has its own kind of
 * violation, so that listing one as known does not hide the others.
 */
export function recordWrongData(
  request: Request,
  error: unknown,
  during?: { readonly command: string; readonly node: string },
): boolean {
  const violation = violationIn(error);
  if (violation === undefined || damagesFiles(request)) return false;
  const when = during ? `during ${during.command} at ${during.node}` : 'after the final reads';
  request.recorder.annotate('violation', `${when}, the stored data was wrong: ${messageOf(error)}`, {
    details: {
      check: STORED_DATA,
      kind: violation.kind ?? (during ? `wrong data during ${during.command}` : 'wrong stored data'),
    },
  });
  return true;
}

/** Calls {@link System.verify} until it has a result or the time is up, and records the outcome. */
export async function verifyStoredData(request: DriveRequest): Promise<void> {
  const { system, cluster, settings, workload, time, signal, recorder } = request;
  if (system.verify === undefined || damagesFiles(request)) return;
  const end = time.now() + extendedWhileBusy(VERIFY_MS, time) * 1e6;
  let earlier: unknown;
  while (!signal.aborted) {
    try {
      const checked = await withTimeout(
        time,
        Math.max(RETRY_MS, Math.round((end - time.now()) / 1e6)),
        signal,
        async (limit) => system.verify?.(cluster.nodes, { settings, time, signal: limit }, workload.name),
      );
      // A system that had nothing to check should not appear to have passed a check.
      if (checked)
        recorder.annotate('checked', STORED_DATA, { details: { valid: true, facts: { checked } } });
      return;
    } catch (error) {
      if (signal.aborted || recordWrongData(request, error)) return;
      // The last attempt may have had too little time, so the error of the one before says more.
      if (time.now() + RETRY_MS * 1e6 >= end)
        return void recorder.annotate('checked', STORED_DATA, {
          details: {
            reason: `the stored data could not be checked: ${messageOf(earlier ?? error)}`,
            isSuspicious: true,
          },
        });
      earlier = error;
    }
    await time.sleep(RETRY_MS, signal).catch(() => {});
  }
}
