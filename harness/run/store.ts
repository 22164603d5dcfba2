/** Where a run is recorded: in a folder, or in memory. The engine is the same for both. */
import { rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ReadHistory } from 'knossos-js';
import type { HistorySource } from '../judge/read-history.ts';
import { writeResult } from '../record/result-file.ts';
import { recordVersion, writePlan } from '../record/plan-file.ts';
import type { Plan } from '../record/plan.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { logLimit, shortenLogs } from '../provision/log-limit.ts';
import { registerRun } from '../provision/run-registry.ts';
import { openClientLog } from '../record/client-log.ts';
import { openHealJournal, type HealJournal } from '../record/heal-journal.ts';
import { followLogs } from '../record/log-times.ts';
import { openMessageLog, type MessageLog } from '../record/message-log.ts';
import { memoryRecorder, openRecorder, type Recorder } from '../record/recorder.ts';
import type { Result } from '../record/result.ts';
import { openRunLog, type Log } from '../record/run-log.ts';
import { shiftTimes } from '../record/shift-times.ts';
import { caseOfRun, junitXml } from '../report/junit.ts';
import { replaceFile } from '../support/replace-file.ts';
import { renderRun } from '../report/report.ts';
import { recordVerdict, TREND, trendLine } from '../report/trend/trend.ts';
import { command } from '../support/hints.ts';
import { writeFailure } from '../support/inspect-error.ts';
import { removeMessagesIfFull } from '../record/full-disk.ts';
import { needsLogs } from './check-logs.ts';

export type Print = (line: string) => void;

export interface Store extends AsyncDisposable {
  /** As it is recorded: with a name that no other run has, and in the end with the system's version. */
  readonly plan: Plan;
  /** The run's folder. Undefined in memory. */
  readonly folder: string | undefined;
  /** The folder for the output and messages of the nodes. Empty if they are not recorded. */
  readonly logFolder: string;
  readonly log: Log;
  /** Begin the history. Disposing the recording completes it. */
  record(): Recording;
  /** The history so far. */
  history(): HistorySource;
  /** Write the history so far to the folder, so that it outlasts a kill. That of real nodes is there already. Ignores errors. */
  saveHistory(): void;
  /** All nodes are ready, so the time of the history begins. */
  begin(version: string | undefined): void;
  keepResult(result: Result): void;
  /** The cluster is gone, and the result is final. */
  finish(result: Result, read: ReadHistory): Promise<void>;
}

export interface Recording extends Disposable {
  readonly recorder: Recorder;
  /** Only for real nodes. The simulation records messages itself, and leaves no faults behind. */
  readonly messageLog?: MessageLog;
  readonly journal?: HealJournal;
  readonly clientLog?: (line: string) => void;
}

/**
 * A store for a simulated run that leaves no files.
 *
 * @param logFolder for the output of the nodes. Without one it is not recorded, unless a check needs it: then a temporary folder is
 * removed at the end, or by `labrys clean`.
 */
export async function memoryStore(prepared: PreparedTest, logFolder?: string): Promise<Store> {
  const { plan, environment } = prepared;
  const isTemporary = logFolder === undefined && needsLogs(prepared);
  const temporary = isTemporary ? await registerRun({ run: plan.run, folders: [] }) : undefined;
  const recorder = memoryRecorder(environment.time);
  return {
    plan,
    folder: undefined,
    logFolder: logFolder ?? temporary?.folder ?? '',
    log: () => {},
    record: () => ({ recorder, [Symbol.dispose]: () => {} }),
    history: () => recorder.bytes(),
    saveHistory: () => {},
    begin: () => {},
    keepResult: () => {},
    finish: async () => {},
    [Symbol.asyncDispose]: async () => temporary?.[Symbol.asyncDispose](),
  };
}

/**
 * Create the folder of a run in `results`, with its plan. Each step leaves its files there, so that after any failure the history can
 * still be checked and reported: `labrys check`, `labrys report`.
 *
 * @param began when the test began, by `performance.now()`
 */
export function folderStore(prepared: PreparedTest, results: string, print: Print, began: number): Store {
  const { time } = prepared.environment;
  // An invalid one is refused before the run has a folder.
  logLimit();
  const { folder, plan: written } = writePlan(results, prepared.plan);
  let plan = written;
  const runLog = openRunLog(folder, time);
  // A simulated history is written at the end, because real timers and files must not take part in the simulation.
  const memory = plan.runtime === 'sim' ? memoryRecorder(time) : undefined;
  const files = new ResultFiles(folder, print);
  return {
    get plan() {
      return plan;
    },
    folder,
    logFolder: folder,
    log: runLog.log,
    record() {
      if (memory) return { recorder: memory, [Symbol.dispose]: () => memory.save(folder) };
      using opened = new DisposableStack();
      const recorder = opened.adopt(openRecorder(folder, time), (one) => one.close());
      const messageLog = opened.use(openMessageLog(folder));
      opened.use(followLogs(folder, plan.nodes, time));
      const journal = opened.use(openHealJournal(folder));
      const { write: clientLog } = opened.use(openClientLog(folder));
      return Object.assign(opened.move(), { recorder, messageLog, journal, clientLog });
    },
    history: () => memory?.bytes() ?? folder,
    saveHistory() {
      try {
        memory?.save(folder);
      } catch {
        // The end of the recording tries again, and tells of the error.
      }
    },
    begin(version) {
      shiftTimes(folder, plan.nodes, time.restart?.() ?? 0);
      if (version !== undefined) plan = recordVersion(folder, plan, version);
    },
    keepResult: (result) => files.keep(plan, result, (performance.now() - began) / 1000),
    async finish(result, read) {
      try {
        shortenLogs(folder);
      } catch (error) {
        print(`The nodes’ logs could not be shortened: ${(error as Error).message}`);
      }
      await files.report(plan, result, read);
    },
    [Symbol.asyncDispose]: async () => runLog[Symbol.dispose](),
  };
}

/** What a verdict adds to a run's folder, and to the trend beside it. */
export class ResultFiles {
  readonly #folder: string;
  readonly #print: Print;
  #isInTrend = false;

  constructor(folder: string, print: Print) {
    this.#folder = folder;
    this.#print = print;
  }

  /**
   * Add the verdict to the trend, and write `result.json`. Throws an {@link EnvironmentError} if that cannot be written, unless the
   * verdict is a violation: then the error is printed, so that the violation is still told and determines the exit code.
   */
  keep(plan: Plan, result: Result, tookSeconds?: number): void {
    const isViolation = result.verdict === 'violation';
    // Room for the verdict.
    if (isViolation) removeMessagesIfFull(this.#folder);
    else writeResult(this.#folder, result);
    if (!this.#isInTrend) this.#addToTrend(plan, result, tookSeconds);
    if (!isViolation) return;
    try {
      writeResult(this.#folder, result);
    } catch (error) {
      this.#print((error as Error).message);
    }
  }

  /** An error is printed, and does not affect the verdict. */
  #addToTrend(plan: Plan, result: Result, tookSeconds: number | undefined): void {
    this.#isInTrend = true;
    const results = dirname(this.#folder);
    // The night writes them again. If it is killed before that, no report may remain that denies the violation.
    const outdated =
      plan.night && tookSeconds !== undefined && result.verdict === 'violation'
        ? ['index.html', 'junit.xml']
        : [];
    const removeOutdated = (): void =>
      outdated.forEach((name) => rmSync(join(results, name), { force: true }));
    try {
      // `labrys merge` may have renamed the folder.
      const line = { ...trendLine(plan, result), run: basename(this.#folder) };
      removeOutdated();
      recordVerdict(results, tookSeconds === undefined ? line : { ...line, tookSeconds });
      // The night may have written them in between, for another test.
      removeOutdated();
    } catch (error) {
      this.#print(`${join(results, TREND)} cannot be written: ${writeFailure(error)}`);
    }
  }

  /** Write the page and `junit.xml`. An error is printed, and does not affect the verdict. */
  async report(plan: Plan, result: Result, read: ReadHistory): Promise<void> {
    const folder = this.#folder;
    try {
      await replaceFile(join(folder, 'junit.xml'), junitXml([caseOfRun({ plan, result }, folder)]));
      await renderRun(folder, read);
    } catch (error) {
      this.#print(`The report could not be written: ${(error as Error).message}`);
      this.#print(`The verdict is not affected. Try again with \`${command('report', folder)}\`.`);
    }
  }
}
