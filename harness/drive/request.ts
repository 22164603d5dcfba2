import type { Operations } from 'knossos-js';
import type { Fault } from '../fault.ts';
import type { Plan } from '../record/plan.ts';
import type { HealJournal } from '../record/heal-journal.ts';
import type { MessageLog } from '../record/message-log.ts';
import type { Recorder } from '../record/recorder.ts';
import type { Log } from '../record/run-log.ts';
import type { Cluster } from '../runtime.ts';
import type { Settings, System } from '../system.ts';
import type { Time } from '../time.ts';
import type { RuntimeTraits } from '../traits.ts';
import type { Workload } from '../workload.ts';
import type { Counts } from './load.ts';
import type { FaultCounts } from './nemesis.ts';
import type { LoopDelay } from './event-loop-monitor.ts';
import type { Crash } from './node-monitor.ts';

export interface DriveRequest {
  readonly plan: Plan;
  readonly system: System;
  readonly settings: Settings;
  readonly workload: Workload<Operations, Record<string, unknown>>;
  /** Must include the faults in the plan. */
  readonly faults: readonly Fault[];
  /** All its nodes must run. The caller disposes it. */
  readonly cluster: Cluster;
  readonly time: Time;
  readonly traits: RuntimeTraits;
  readonly recorder: Recorder;
  /**
   * The log for messages between nodes, if the system reports them. In the simulation, the runtime writes it.
   */
  readonly messageLog?: MessageLog;
  readonly log: Log;
  /** Keeps a line of the output of a client program. */
  readonly clientLog?: (line: string) => void;
  /**
   * Ends the run early: no more operations are invoked, all faults are healed, and the summary is returned.
   */
  readonly signal: AbortSignal;
  /** Called when all nodes are ready. The load begins when it has resolved. Test files use the cluster until then. */
  readonly beforeLoad?: () => Promise<void>;
  /** Written before each fault is injected. Not needed in the simulation. */
  readonly journal?: HealJournal;
  /** Called when all nodes are ready, before the load begins, with the system's version if it is known. */
  readonly onReady?: (version: string | undefined) => void;
  /** Called about four times per second. */
  readonly onProgress?: (progress: Progress) => void;
}

export type RunStage = 'main' | 'healing' | 'final';

/** The progress of a run. */
export interface Progress extends Counts {
  readonly stage: RunStage;
  /** Since the main phase began. */
  readonly seconds: number;
  readonly underWay: number;
  /** The active faults: `partition n1 | n2 n3`. */
  readonly faults: readonly string[];
  /** The nodes that are not ready after a fault, with the reasons: `n3: its state was OFFLINE`. */
  readonly waitingFor: readonly string[];
  /** Whether a check of the history so far has found a violation. */
  readonly hasViolation?: boolean;
}

export interface DriveSummary {
  readonly interrupted: boolean;
  /** The error that ended the run early. The history up to then can still be checked. */
  readonly failure?: Error;
  readonly operations: Counts;
  readonly faults: FaultCounts;
  /** Nodes that crashed without a fault. */
  readonly crashes: readonly Crash[];
  /** The number of writes and changes of role, and in the simulation of messages between nodes. */
  readonly events: number;
  readonly loop: LoopDelay;
  /** From the start of the main phase to the end of the run. */
  readonly seconds: number;
}
