import type { Evidence, Fault } from '../fault.ts';
import type { FaultInterval } from './result.ts';
import { annotationsNamed, type Annotation } from './annotations.ts';

/** A scheduled fault, as recorded in the history's annotations. Times are in seconds since the run began. */
export interface RecordedFault extends FaultInterval, Pick<Fault, 'leaves' | 'outsideFaultModel'> {
  readonly evidence: Evidence;
  /** False if the fault was skipped, or if its injection failed. */
  readonly tookEffect: boolean;
  /** The interval during which the fault was certainly active, from its confirmation until healing began. */
  readonly steady?: readonly [from: number, to: number];
  /** True if the fault was a scenario, which was already over when it was recorded. */
  readonly isScenario?: true;
  /** True if the fault was skipped after it had acted on the cluster. */
  readonly wasUndone?: true;
  /** The links that the fault blocked. For example, `n1 n2` is the link from n1 to n2. */
  readonly cuts?: readonly string[];
}

/**
 * Returns the faults of a run, including skipped faults, sorted by start time. Each fault's interval covers the whole
 * time in which it may have been active, from the start of its injection until a probe confirmed that it was healed.
 */
export function recordedFaults(annotations: readonly Annotation[]): RecordedFault[] {
  const heals = Map.groupBy(annotationsNamed(annotations, 'heal'), ({ ends }) => ends);
  const faults = annotationsNamed(annotations, 'fault', 'skipped', 'failed').flatMap(
    (annotation): RecordedFault[] => {
      const { index, what, nodes = [], time, details = {} } = annotation;
      const {
        fault: name = annotation.name,
        evidence,
        since = time,
        variant,
        effect,
        cuts,
        finished,
        leaves,
        needs,
        outsideFaultModel,
      } = details;
      if (evidence === undefined) return [];
      const tookEffect = annotation.name === 'fault';
      const [heal] = heals.get(index) ?? [];
      const to = tookEffect ? heal?.time : time;
      const healSince = heal?.details?.since;
      return [
        {
          name,
          what: (tookEffect ? effect : variant) ?? what,
          nodes,
          from: since / 1e9,
          ...(to !== undefined && { to: to / 1e9 }),
          evidence,
          tookEffect,
          ...(evidence.outcome === 'confirmed' &&
            healSince !== undefined && { steady: [time / 1e9, healSince / 1e9] as const }),
          ...(finished === true && { isScenario: true }),
          ...(annotation.name === 'skipped' &&
            (annotation.details?.undone ?? finished) && { wasUndone: true }),
          ...(leaves && { leaves }),
          ...(needs && { needs }),
          ...(outsideFaultModel && { outsideFaultModel }),
          ...(cuts && { cuts }),
        },
      ];
    },
  );
  return faults.toSorted((a, b) => a.from - b.from);
}

/** Returns the faults that were injected. This includes unconfirmed faults, which may not have taken effect. */
export function injectedFaults(faults: readonly RecordedFault[]): RecordedFault[] {
  return faults.filter(({ evidence }) => evidence.outcome !== 'skipped');
}

/**
 * Returns the faults that may have disturbed the cluster. This includes those that were skipped after they had acted,
 * such as an abandoned scenario.
 */
export function disturbingFaults(faults: readonly RecordedFault[]): RecordedFault[] {
  return faults.filter(({ evidence, wasUndone }) => evidence.outcome !== 'skipped' || wasUndone);
}
