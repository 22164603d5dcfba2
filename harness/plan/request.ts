import type { Plan } from '../record/plan.ts';
import type { PossibleFault } from './fault-schedule.ts';

/** What {@link createPlan} makes of the fields below. */
type Derived =
  | 'format'
  | 'run'
  | 'system'
  | 'name'
  | 'workload'
  | 'nodes'
  | 'phases'
  | 'faults'
  | 'requires'
  | 'check';
/** What it has defaults for. */
type Defaulted = 'clients' | 'quorum' | 'deadlineMs';
/** A plan takes over all its other fields as they are, so a new one needs no line here. */
type Settings = Omit<Plan, Derived | Defaulted> & Partial<Pick<Plan, Defaulted>>;

/** The settings of a run, before any random choice. */
export interface PlanRequest extends Settings {
  readonly now: Date;
  readonly system: {
    /** The name or path that the command line gave. */
    readonly specifier: string;
    readonly name: string;
    /** See {@link System.size}. */
    readonly size?: number | undefined;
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
  /** Inject only the faults with these numbers. The others are scheduled and omitted. */
  readonly onlyFaults?: readonly number[] | undefined;
  /** See {@link Phase.operations}. */
  readonly onlyOperations?: readonly number[] | undefined;
  readonly nodes?: number | undefined;
  readonly rate?: number | 'max' | undefined;
  /** The duration of the main phase. */
  readonly ms?: number | undefined;
  readonly requires?: Partial<Plan['requires']>;
  readonly check?: Partial<Plan['check']>;
}
