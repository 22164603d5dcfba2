import type { Mark } from 'knossos-js';
import type { Evidence, Fault } from '../fault.ts';
import type { FaultInterval } from './result.ts';

/** A fault of the schedule, as recorded in the history's marks. Times are in seconds since the run began. */
export interface RecordedFault extends FaultInterval, Pick<Fault, 'leaves'> {
  readonly evidence: Evidence;
  /** False if it was skipped, or if its injection failed. */
  readonly tookEffect: boolean;
  /** While it was certainly active: from its confirmation until its heal began. */
  readonly steady?: readonly [from: number, to: number];
  /** It was a scenario, which was over when it was recorded. */
  readonly isScenario?: true;
  /** The links that it cut, each as `n1 n2`: from n1 to n2. */
  readonly cuts?: readonly string[];
}

/**
 * The faults of a run by their start, skipped ones included. A mark with evidence begins a fault, unless it is about a heal.
 * Each lasts from the start of its injection until a probe confirmed its heal, because it may be active all that time.
 */
export function recordedFaults(marks: readonly Mark[]): RecordedFault[] {
  const heals = new Map<number, Mark>();
  for (const mark of marks) if (mark.ends !== undefined && !heals.has(mark.ends)) heals.set(mark.ends, mark);
  const faults = marks.flatMap((mark): RecordedFault[] => {
    const { index, name: role, what, nodes = [], time, ends, details = {} } = mark;
    const evidence = recordedEvidence(mark);
    if (evidence === undefined || ends !== undefined || role === 'heal') return [];
    const { fault, since, variant, cuts, finished, leaves } = details;
    const name = typeof fault === 'string' ? fault : role;
    const tookEffect = role !== 'skipped' && role !== 'failed';
    const heal = heals.get(index);
    const to = tookEffect ? heal?.time : time;
    const healSince = heal?.details?.['since'];
    return [
      {
        name,
        what:
          !tookEffect && typeof variant === 'string'
            ? variant
            : what.startsWith(`${name} `)
              ? what.slice(name.length + 1)
              : what,
        nodes,
        from: (typeof since === 'number' ? since : time) / 1e9,
        ...(to !== undefined && { to: to / 1e9 }),
        evidence,
        tookEffect,
        ...(evidence.outcome === 'confirmed' &&
          typeof healSince === 'number' && { steady: [time / 1e9, healSince / 1e9] as const }),
        ...(finished === true && { isScenario: true }),
        ...((leaves === 'dead' || leaves === 'paused' || leaves === 'restarted') && { leaves }),
        ...(Array.isArray(cuts) && { cuts: cuts.map(String) }),
      },
    ];
  });
  return faults.toSorted((a, b) => a.from - b.from);
}

/** The evidence in a mark of the history, if any. */
function recordedEvidence({ details }: Mark): Evidence | undefined {
  const { outcome, how, reason } = (details?.['evidence'] ?? {}) as Record<string, unknown>;
  if (outcome === 'confirmed' && typeof how === 'string') return { outcome, how };
  if ((outcome === 'skipped' || outcome === 'indeterminate') && typeof reason === 'string')
    return { outcome, reason };
  return undefined;
}

/** The faults that were injected. Unconfirmed ones may not have taken effect. */
export function injectedFaults(faults: readonly RecordedFault[]): RecordedFault[] {
  return faults.filter(({ evidence }) => evidence.outcome !== 'skipped');
}

/** The faults that may have disturbed the cluster: also scenarios that were given up, because their first steps were taken. */
export function disturbingFaults(faults: readonly RecordedFault[]): RecordedFault[] {
  return faults.filter(({ evidence, isScenario }) => evidence.outcome !== 'skipped' || isScenario);
}
