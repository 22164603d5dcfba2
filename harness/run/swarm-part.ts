/** Runs one test of a swarm on real nodes, either in the swarm's own process or in a {@link Child}. */
import { STORED_DATA } from '../drive/ending/stored-data.ts';
import { namesOverload, overloadIn } from '../judge/overload.ts';
import { RECOVERY } from '../judge/symptoms.ts';
import { covers, CRASH, PROGRESS, withoutPrefix } from '../known-problem.ts';
import type { Test } from '../plan/command-line.ts';
import { prepare, type PreparedTest } from '../plan/prepare.ts';
import { hasEarlyVerdict } from '../plan/select-workload.ts';
import type { SwarmOutcome } from '../plan/swarm/outcome.ts';
import { mainPhase } from '../record/main-phase.ts';
import { modelsOf } from '../record/plan-models.ts';
import type { Plan } from '../record/plan.ts';
import { isViolation, prefixOf } from '../record/signature.ts';
import { COMMANDS } from '../workload.ts';
import type { Judged } from './check-run.ts';
import { recordTest } from './record-test.ts';
import type { EngineOptions, Observer } from './run-test.ts';
import { figuresOf, type SwarmFigures } from './swarm-totals.ts';
import { outcomeOf } from './thread-policy.ts';

export interface RealSwarmOptions extends Pick<Plan, 'night'>, Pick<EngineOptions, 'needsMap'> {
  /** The number of CPU cores that a swarm may use. With the default of 1, it runs one test at a time. */
  readonly processors?: number;
  /**
   * The signatures of the violations that have been reported before, and are not fixed yet. Like a known violation,
   * such a violation ends neither a test nor a swarm on real nodes.
   */
  readonly reported?: readonly string[];
  /**
   * Whether a swarm on real nodes also goes on after a violation that is not known. By default, it does unless it asks
   * about one workload, model or seeded bug.
   */
  readonly keepsGoing?: boolean;
}

export interface PartRequest
  extends
    Test,
    Pick<Plan, 'night' | 'partOf'>,
    Pick<EngineOptions, 'needsMap'>,
    Pick<PreparedTest, 'initialCopies'> {
  /** See {@link RealSwarmOptions.reported}. */
  readonly reported: readonly string[];
}

/** A finished test of a swarm. It does not include the history, which is large. */
export interface FinishedPart extends Judged, Required<SwarmOutcome> {
  readonly figures: SwarmFigures;
  readonly interrupted: boolean;
  /** True if the machine was overloaded at a time when that can cost a test its verdict. */
  readonly wasOverloaded: boolean;
}

/** Plans a test of a swarm, and records it in its own directory. */
export async function runPart(
  { system, options, night, partOf, needsMap, initialCopies, reported }: PartRequest,
  observer: Observer,
  interrupts: NonNullable<EngineOptions['interrupts']>,
): Promise<FinishedPart> {
  const alone = await prepare(system, options);
  const prepared = stoppingEarly({ ...alone, plan: { ...alone.plan, night, partOf } }, reported);
  interrupts.discard?.throwIfAborted();
  const run = await recordTest({ ...prepared, initialCopies }, options, observer, {
    needsMap,
    interrupts,
  });
  const { folder, result, interrupted, annotations } = run;
  const figures = figuresOf(run, prepared.faultKinds ?? []);
  const wasOverloaded =
    namesOverload(result.sentence) ||
    overloadIn(annotations)?.lastedMostOfLoad === true ||
    overloadIn(annotations, mainPhase(annotations)?.to) !== undefined;
  return { folder, plan: run.plan, result, ...outcomeOf(run), figures, interrupted, wasOverloaded };
}

/**
 * Makes a test on real nodes stop as soon as a violation is certain, unless its options say otherwise. A test that may
 * show a known or `reported` violation runs to its end, because that violation would hide any other, and may look
 * different in a part of the history. Wrong stored data is an exception, because its kind is clear at once, and so are
 * a failure to recover, a stall and a crash, which do not end the load.
 */
export function stoppingEarly(test: PreparedTest, reported: readonly string[]): PreparedTest {
  const { plan, workload, runtime } = test;
  if (plan.stopOnViolation !== undefined || runtime.traits.hasVirtualTime || plan.runtime === 'vm')
    return test;
  const knownViolations = [
    ...(plan.known ?? []).map(({ symptom }) => symptom).filter(isViolation),
    ...reported.flatMap((signature) => withoutPrefix(signature, prefixOf(plan)) ?? []),
  ];
  const stops =
    hasEarlyVerdict({ workload, options: plan.workload.options, models: modelsOf(plan, workload) }) &&
    // The failure of a script is not certain until it is known whether a fault was beginning at that time.
    workload.name !== COMMANDS &&
    knownViolations.every((one) =>
      [STORED_DATA, RECOVERY, PROGRESS, CRASH].some((signature) => covers({ signature }, one)),
    );
  return stops ? { ...test, knownViolations, plan: { ...plan, stopOnViolation: true } } : test;
}
