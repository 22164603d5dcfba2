import type { Plan } from '../record/plan.ts';
import type { PossibleFault } from './fault-schedule.ts';
import type { TestOptions } from './test-options.ts';

/** The fields that a plan takes over as they are. */
type Resolved = Pick<
  Plan,
  'seed' | 'options' | 'models' | 'promisesLinearizability' | 'runtime' | 'reproduce' | 'versions'
>;

/** The options of a test, with what was loaded for them. A new option needs no line here. */
export interface PlanRequest extends Omit<TestOptions, keyof Resolved | 'workload'>, Resolved {
  readonly now: Date;
  readonly system: {
    /** The name or path that the command line gave. */
    readonly specifier: string;
    readonly name: string;
    /** See {@link System.size}. */
    readonly size?: number | undefined;
    /** See {@link System.nodeNames}. */
    readonly nodeNames?: (count: number) => readonly string[] | undefined;
    /** See {@link System.rate}. */
    readonly rate?: number | undefined;
    /** How long it may take to replace a leader that fails. Default: it does so within 200 ms. */
    readonly electionMs?: number;
  };
  readonly workload: Plan['workload'] & {
    /** The path that the command line gave, if it is a user's own file. */
    readonly specifier?: string;
    /** How long its final phase waits by design. Absent if it has none. */
    readonly finalWaitMs?: number | undefined;
  };
  readonly faults: readonly PossibleFault[];
  /** Inject each fault once by itself before they are mixed. */
  readonly oneByOne?: boolean;
  /** Whether the system reports its leaders. */
  readonly hasLeader?: boolean;
  readonly requires?: Partial<Plan['requires']>;
}
