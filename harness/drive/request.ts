import type { Operations } from 'knossos-js';
import type { Fault } from '../fault.ts';
import type { Plan } from '../record/plan.ts';
import type { HealJournal } from '../record/heal-journal.ts';
import type { MessageLog } from '../record/message-log.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Log } from '../record/run-log.ts';
import type { StatusLog } from '../record/status-log.ts';
import type { Cluster } from '../runtime.ts';
import type { Settings, System } from '../system.ts';
import type { Time } from '../time.ts';
import type { RuntimeTraits } from '../traits.ts';
import type { Workload } from '../workload.ts';
import type { Counts } from './load/load.ts';
import type { FaultCounts } from './faults/nemesis.ts';
import type { LoopDelay } from './load/event-loop-monitor.ts';
import type { Crash } from './watch/exits.ts';

export interface DriveRequest {
  readonly plan: Plan;
  readonly system: System;
  readonly settings: Settings;
  readonly workload: Workload<Operations, Record<string, unknown>>;
  /** The definitions of the available faults, which must include every fault in the plan. */
  readonly faults: readonly Fault[];
  /** The variants that `--nemesis` specifies, such as `strobe` for `clock:strobe`. */
  readonly namedVariants?: readonly string[];
  /** The cluster to test. All of its nodes must be running, and the caller is responsible for disposing of it. */
  readonly cluster: Cluster;
  readonly time: Time;
  readonly traits: RuntimeTraits;
  readonly recorder: Recorder;
  /**
   * The log for messages between nodes, if the system reports them. In the simulation, the runtime writes this log
   * itself.
   */
  readonly messageLog?: MessageLog;
  /** The log for what real nodes say about their roles, terms and log positions. */
  readonly statusLog?: StatusLog | undefined;
  readonly log: Log;
  /** See {@link Features.rarePathsAt}. */
  readonly rarePathsAt?: (node: string) => Promise<readonly string[]>;
  /** Logs one line of a client program's output. */
  readonly clientLog?: (line: string) => void;
  /**
   * Aborting this signal ends the run early. The driver stops invoking operations, heals all faults and returns the
   * summary.
   */
  readonly signal: AbortSignal;
  /**
   * Aborting this signal ends only the main phase early. The driver then heals all faults and runs the final phase,
   * without checking in between whether the system has recovered.
   */
  readonly endOfLoad?: AbortSignal;
  /**
   * Called when all nodes are ready. The load does not begin until the returned promise resolves, which lets test files
   * use the cluster first.
   */
  readonly beforeLoad?: () => Promise<void>;
  /** The journal in which each fault is recorded before it is injected. The simulation does not need one. */
  readonly journal?: HealJournal;
  /** Called when all nodes are ready, before the load begins, with the system's version if it is known. */
  readonly onReady?: (version: string | undefined) => void;
  /** Called with the run's progress about four times per second. */
  readonly onProgress?: (progress: Progress) => void;
}

export type RunStage = 'main' | 'healing' | 'final';

/** A snapshot of the progress of a run. */
export interface Progress extends Counts {
  readonly stage: RunStage;
  /** The number of seconds since the main phase began. */
  readonly seconds: number;
  readonly underWay: number;
  /** Descriptions of the active faults, such as `partition n1 | n2 n3`. */
  readonly faults: readonly string[];
  /** The nodes that are not yet ready after a fault, each with the reason, such as `n3: its state was OFFLINE`. */
  readonly waitingFor: readonly string[];
  /** Whether a check of the history so far has found a violation. */
  readonly hasViolation?: boolean;
  /** Whether the run is ending early because of that violation. */
  readonly isStopping?: boolean;
}

export interface DriveSummary {
  readonly interrupted: boolean;
  /** The error that ended the run early, if any. The history up to that point can still be checked. */
  readonly failure?: Error;
  readonly operations: Counts;
  readonly faults: FaultCounts;
  /** The crashes that were not caused by a fault. */
  readonly crashes: readonly Crash[];
  /**
   * The number of events that could have triggered a fault. These are the invocations and acknowledgments of writes,
   * the role changes and, in the simulation, the messages between nodes.
   */
  readonly events: number;
  readonly loop: LoopDelay;
  /** The time from the start of the main phase to the end of the run, in seconds. */
  readonly seconds: number;
}
