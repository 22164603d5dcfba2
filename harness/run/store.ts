/** A store is where a run is recorded, either in a directory or in memory. The engine works the same way with both. */
import type { HistorySource } from '../judge/read-history.ts';
import type { Plan } from '../record/plan.ts';
import type { OpenTest } from '../plan/prepare.ts';
import { registerRun } from '../provision/run-registry.ts';
import { openClientLog } from '../record/client-log.ts';
import { openHealJournal, type HealJournal } from '../record/heal-journal.ts';
import { followLogs } from '../record/log-times.ts';
import { openMessageLog, type MessageLog } from '../record/message-log.ts';
import { memoryRecorder, openRecorder, type Recorder } from '../record/recorder.ts';
import type { Result } from '../record/result.ts';
import type { Log } from '../record/run-log.ts';
import { statusLogIn, type StatusLog } from '../record/status-log.ts';
import { type RawLogs, readLogLines } from '../report/nodes/logs.ts';
import type { Time } from '../time.ts';
import { needsLogs } from './check-logs.ts';
import type { ReadHistory } from '../record/annotations.ts';
import { HistoryMask } from '../record/history-mask.ts';

export type Print = (line: string) => void;

export interface Store extends AsyncDisposable {
  /** The plan as it was recorded. It has a unique run name, and eventually also the system's version. */
  readonly plan: Plan;
  /** The run's directory, or undefined if the run is recorded in memory. */
  readonly folder: string | undefined;
  /** The directory for the nodes' output and messages, or an empty string if they are not recorded. */
  readonly logFolder: string;
  readonly log: Log;
  /** Starts recording the history. Disposing of the recording completes the history. */
  record(): Recording;
  /** Returns a source for reading the history that has been recorded so far. */
  history(): HistorySource;
  /**
   * Writes the history recorded so far to disk, so that it survives if this process is killed. Errors are ignored. The
   * history of real nodes is already on disk, so only a simulation needs this.
   */
  saveHistory(): void;
  /** Starts the history's clock. Call this when all nodes are ready. */
  begin(version: string | undefined): void;
  addVersions(versions: Plan['versions']): void;
  keepResult(result: Result): void;
  /** Finalizes the run's record. Call this when the cluster has been removed and the result is final. */
  finish(result: Result, read: ReadHistory): Promise<void>;
}

export interface Recording extends Disposable {
  readonly recorder: Recorder;
  /**
   * The log of messages between nodes. This field and `journal` are set only for real nodes, because the simulation
   * records its own messages and leaves no faults to be healed later.
   */
  readonly messageLog?: MessageLog;
  readonly journal?: HealJournal;
  /** The log for the status of real nodes. Simulated nodes are not polled for it, because that would change the run. */
  readonly statusLog?: StatusLog;
  readonly clientLog?: (line: string) => void;
  /** Reads what a real node has printed so far. */
  readonly readLog?: (node: string) => Promise<RawLogs>;
}

/**
 * Creates a store for a simulated run that leaves no files behind.
 *
 * @param logFolder the directory for the nodes' output. Without it, the output is recorded only if a check needs it. It
 * then goes to a temporary directory, which is removed at the end of the run or by `labrys clean`.
 */
export async function memoryStore(prepared: OpenTest, logFolder?: string): Promise<Store> {
  const { plan, environment } = prepared;
  const isTemporary = logFolder === undefined && needsLogs(prepared);
  const temporary = isTemporary ? await registerRun({ run: plan.run, folders: [] }) : undefined;
  const recorder = memoryRecorder(environment.time, new HistoryMask(plan.requires.expectedErrors));
  return {
    plan,
    folder: undefined,
    logFolder: logFolder ?? temporary?.folder ?? '',
    log: () => {},
    record: () => ({ recorder, [Symbol.dispose]: () => {} }),
    history: () => recorder.bytes(),
    saveHistory: () => {},
    begin: () => {},
    addVersions: () => {},
    keepResult: () => {},
    finish: async () => {},
    [Symbol.asyncDispose]: async () => temporary?.[Symbol.asyncDispose](),
  };
}

/** Opens the files in which a run with real nodes is recorded. */
export function openRecording(folder: string, plan: Plan, time: Time): Recording {
  using opened = new DisposableStack();
  const mask = new HistoryMask(plan.requires.expectedErrors);
  const recorder = opened.adopt(openRecorder(folder, time, mask), (one) => one.close());
  const messageLog = opened.use(openMessageLog(folder));
  opened.use(followLogs(folder, plan.nodes, time));
  const journal = opened.use(openHealJournal(folder));
  const { write: clientLog } = opened.use(openClientLog(folder));
  const statusLog = opened.use(statusLogIn(folder));
  const readLog = (node: string) => readLogLines(folder, [node]);
  return Object.assign(opened.move(), { recorder, messageLog, statusLog, journal, clientLog, readLog });
}
