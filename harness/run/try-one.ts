/** Runs one simulated test of a search, either in the main process or in a search worker. */
import type { Test } from '../plan/command-line.ts';
import type { Work } from '../plan/swarm/budget.ts';
import { kit } from '../plan/swarm/kinds.ts';
import { stepsOf } from '../plan/swarm/role.ts';
import { hasNewViolation, type SwarmOutcome } from '../plan/swarm/outcome.ts';
import { prepare } from '../plan/prepare.ts';
import type { TestOptions } from '../plan/test-options.ts';
import { annotationsNamed, type AnnotationNamed } from '../record/annotations.ts';
import type { Plan } from '../record/plan.ts';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import type { Result } from '../record/result.ts';
import { needsLogs } from './check-logs.ts';
import { figuresOf, type SwarmFigures } from './swarm-totals.ts';
import { outcomeOf, type ThreadPolicy, type TrialRun } from './thread-policy.ts';

/** The summary of an in-memory run. It is plain data, so it can be sent to another process. */
export interface Trial extends Required<SwarmOutcome> {
  /** The options that reproduce this test on its own, even if it was part of a swarm. */
  readonly options: TestOptions;
  readonly plan: Plan;
  readonly result: Result;
  /** True if the test ran in reused threads. See {@link TrialRun.hasReused}. */
  readonly hasReused: boolean;
  /**
   * True if the test found a violation or could not start, and that is not a known problem. Its swarm then runs no more
   * tests.
   */
  readonly endsSwarm: boolean;
  readonly work: Work;
  readonly figures: SwarmFigures;
  readonly elections: number;
  /** The name of each injected fault. */
  readonly faults: readonly string[];
  /**
   * The combinations of roles that the nodes had at the same time, such as `candidate,follower,leader`. It does not
   * matter which node had which role.
   */
  readonly states: readonly string[];
}

/** The outcome of one test in a swarm. */
export interface SwarmTest {
  readonly tried: Trial;
  /** The complete run. It is available only if the test ran in this process. */
  readonly run?: TrialRun;
}

/**
 * The test that was selected for recording, with its outcome if it has already run in memory. It can be sent to another
 * process.
 */
export interface Selected extends Pick<Plan, 'swarm'>, Partial<SwarmOutcome> {
  readonly options: TestOptions;
  readonly sentence?: string;
  /** The number of tests in the swarm that passed or found a violation. */
  readonly decided?: number;
  /** True if the search found that threads cannot be reused. See {@link ThreadPolicy.isDistrusted}. */
  readonly isDistrusted?: boolean;
}

export interface TryOptions {
  /**
   * True if this process can skip the initial check that threads are safe to reuse, because another process in the same
   * search performs it. See {@link ThreadPolicy.tryTest}.
   */
  readonly isHelper?: boolean;
  /** Called before the test runs, if its nodes will write their output to a temporary directory. */
  readonly onFiles?: () => void;
}

/** Prepares one simulated test, and runs it in memory. */
export async function tryOne(
  { system, options }: Test,
  threads: ThreadPolicy,
  { isHelper, onFiles }: TryOptions = {},
): Promise<Required<SwarmTest>> {
  const prepared = await prepare(system, options);
  if (needsLogs(prepared)) onFiles?.();
  const run = await threads.tryTest(prepared, undefined, { skipsFirstSamples: isHelper });
  const { plan, result, annotations, hasReused } = run;
  const roles = annotationsNamed(annotations, 'role');
  const { position } = options;
  const outcome = outcomeOf(run);
  const tried: Trial = {
    ...outcome,
    // A simulation does not depend on the environment, so a test that cannot run is never forgiven.
    ...(result.verdict === 'could-not-run' && !outcome.isKnown && { hasBadNews: true }),
    options,
    plan,
    result,
    hasReused,
    endsSwarm: hasNewViolation(outcome) || (run.failure !== undefined && !outcome.isKnown),
    work: {
      events: run.events,
      elements: run.elements,
      operations: run.history.length,
      // A delay costs no more than the message or the sync that it affects.
      annotations: annotations.length - annotationsNamed(annotations, 'conditions', 'delay').length,
      ofPrograms: prepared.system.simulation === undefined,
      hasRole:
        (position !== undefined && stepsOf(kit, position.slots)[position.number] !== 'any') ||
        prepared.faults.values().some(({ forQuorums }) => forQuorums),
    },
    figures: figuresOf(run, prepared.faultKinds ?? []),
    elections: roles.filter(({ details }) => details.role === 'leader').length,
    faults: injectedFaults(recordedFaults(annotations)).map(({ name }) => name),
    states: statesOf(roles),
  };
  return { tried, run };
}

function statesOf(changes: readonly AnnotationNamed<'role'>[]): readonly string[] {
  const roles = new Map<unknown, string>();
  const states = changes.map(({ nodes, details }) =>
    [...roles.set(nodes?.[0], details.role).values()].toSorted().join(),
  );
  return [...new Set(states)];
}
