import type { Plan } from '../record/plan.ts';
import type { PossibleFault } from './fault-schedule.ts';
import type { TestOptions } from './test-options.ts';

/** The fields that are copied from the request to the plan unchanged. */
type Resolved = Pick<
  Plan,
  'seed' | 'options' | 'models' | 'promisesLinearizability' | 'runtime' | 'reproduce' | 'versions'
>;

/**
 * The input from which a plan is created: a test's options, and information about its plug-ins. The type extends
 * `TestOptions`, so a new option does not have to be added here.
 */
export interface PlanRequest extends Omit<TestOptions, keyof Resolved | 'workload'>, Resolved {
  readonly now: Date;
  readonly system: {
    /** The name or path of the system, as given on the command line. */
    readonly specifier: string;
    readonly name: string;
    /** The default number of nodes. See {@link System.size}. */
    readonly size?: number | undefined;
    /** Returns custom names for the nodes. See {@link System.nodeNames}. */
    readonly nodeNames?: (count: number) => readonly string[] | undefined;
    /** The default number of operations per second. See {@link System.rate}. */
    readonly rate?: number | undefined;
    /** How long the system may take to replace a failed leader. If this is absent, the system does so within 200 ms. */
    readonly electionMs?: number;
  };
  readonly workload: Plan['workload'] & {
    /** The path that was given on the command line, if the workload is the user's own file. */
    readonly specifier?: string;
    /** How long the workload's final phase deliberately waits. It is absent if the workload has no final phase. */
    readonly finalWaitMs?: number | undefined;
  };
  readonly faults: readonly PossibleFault[];
  /** Whether to inject each fault once on its own before mixing them. */
  readonly oneByOne?: boolean;
  /** See {@link Workload.pace}. */
  readonly waitsForControl?: boolean | undefined;
  /** Whether the system reports its leaders. */
  readonly hasLeader?: boolean;
  readonly requires?: Partial<Plan['requires']>;
}
