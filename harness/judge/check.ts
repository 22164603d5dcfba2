/** This file is the only place where a workload's checkers are called. */
import type { ModelName } from 'knossos-js';
import { processorTime } from 'knossos-js/results';
import type { AnyWorkload } from '../workload.ts';
import { anomalySentence } from './anomaly-sentence.ts';
import { checkedOf, type Checked } from './checked.ts';
import {
  annotationsNamed,
  phaseAnnotation,
  type Annotation,
  type ReadHistory,
} from '../record/annotations.ts';
import { disturbancesIn } from './explanations.ts';
import { describeOverload, overloadIn } from './overload.ts';
import { checkProperties } from './properties.ts';

/** The workload, options and models that a history is checked against. */
export interface Subject {
  readonly workload: AnyWorkload;
  readonly options: Readonly<Record<string, unknown>>;
  readonly models: readonly ModelName[];
  readonly nodes: readonly string[];
  /** How long the system may take to replace a leader, if it says so. */
  readonly electionSeconds?: number | undefined;
}

export interface CheckBudget {
  /** The time at which the checker must stop, in milliseconds since the epoch. */
  readonly deadline: number;
  readonly memoryBytes: number;
  /** Whether to return as soon as the requested isolation level is proven, leaving the other levels undecided. */
  readonly defersMap?: boolean;
  /** A limit on CPU time, in milliseconds. If it is set, it is used instead of the deadline. */
  readonly processorMs?: number;
}

type Recorded = Pick<ReadHistory, 'history' | 'annotations'> & {
  /** If the history is part of a longer one, the ids that its operations have there. */
  readonly ids?: Int32Array | undefined;
};

/** Checks a history with one of the workload's checkers. `checker` is its index in the workload's list. */
export async function check(
  { workload, options, models, nodes, electionSeconds }: Subject,
  checker: number,
  { history, annotations, ids }: Recorded,
  { deadline, memoryBytes, defersMap, processorMs }: CheckBudget,
): Promise<Checked> {
  const selected = workload.checkers(options, models)[checker];
  if (selected === undefined) throw new RangeError(`${workload.name} has no checker ${checker}`);
  const now = processorMs === undefined ? (): number => performance.now() : processorTime;
  const context = {
    deadline: now() + (processorMs ?? deadline - Date.now()),
    now,
    memoryBytes,
    defersMap,
    nodes,
    healedAt: healedAt(annotations, workload),
    faults: disturbancesIn(annotations, electionSeconds),
  };
  const verdict = await selected.check(history, context);
  const overload = verdict.valid === false && overloadIn(annotations, context.healedAt);
  if (!overload || !Number.isFinite(context.healedAt)) return checkedOf(verdict, history, annotations, ids);
  // The machine was overloaded while the system had to catch up. The violation stands only if it does not depend on
  // that deadline, so check the history again as if the faults had never been healed.
  const patient = await selected.check(history, { ...context, healedAt: Infinity });
  if (patient.valid === false) return checkedOf(patient, history, annotations, ids);
  const reason = `the system had not caught up at the end, but ${describeOverload(overload)}; repeat the test when the machine has less to do`;
  return {
    verdict: {
      checker: verdict.checker,
      valid: 'unknown',
      reason,
      isSuspicious: true,
      anomalies: [],
      facts: {},
    },
  };
}

/**
 * Returns the time by which all faults were healed, which is the start of the final phase. The result is negative
 * infinity if the history records no phases. It is positive infinity if the workload has no `final`, because the
 * default final reads do not wait for the nodes to converge and checkers must not treat them as conclusive.
 */
function healedAt(annotations: readonly Annotation[], { final }: AnyWorkload): number {
  const phases = annotationsNamed(annotations, 'phase');
  if (phases.length === 0) return -Infinity;
  return (final && phases.find(({ what }) => what === 'final')?.time) ?? Infinity;
}

/**
 * Checks the part of a history that has been recorded so far, and returns a sentence that describes the first
 * violation. Only safety properties are checked, because no later operation can make up for a violation of one.
 * Operations that have not returned yet are treated as having an unknown outcome.
 */
export async function firstViolation(
  subject: Subject,
  soFar: Recorded,
  budget: CheckBudget,
): Promise<string | undefined> {
  const { workload, options, models } = subject;
  // The final phase of such a workload is itself the check. It may repeat a script that has failed, and it counts the
  // affected keys.
  if (workload.hasProperties && phaseAnnotation(soFar.annotations, 'final')) return undefined;
  const violated = checkProperties(soFar.history, soFar.annotations)?.checked?.shown;
  if (violated) return violated.anomaly.explanation;
  for (const [checker, { name, isSafety }] of workload.checkers(options, models).entries()) {
    if (isSafety !== true) continue;
    const { verdict, shown } = await check(subject, checker, soFar, budget);
    if (verdict.valid === false)
      return shown ? anomalySentence(shown.anomaly, shown.operations).text : `The history is not ${name}.`;
  }
  return undefined;
}
