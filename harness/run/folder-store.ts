/** The store that records a run in a directory on disk. */
import { rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { writeResult } from '../record/result-file.ts';
import { maskedPlan, recordVersions, writePlan } from '../record/plan-file.ts';
import type { Plan } from '../record/plan.ts';
import type { OpenTest } from '../plan/prepare.ts';
import { logLimit, shortenLogs } from '../provision/log-limit.ts';
import { openSimulationRecorder } from '../record/recorder.ts';
import type { Result } from '../record/result.ts';
import { openRunLog } from '../record/run-log.ts';
import { shiftTimes } from '../record/shift-times.ts';
import { caseOfRun, junitXml } from '../report/junit.ts';
import { replaceFile } from '../support/replace-file.ts';
import { isPartialResult, recordVerdict, TREND, trendLine } from '../report/trend/trend.ts';
import { command } from '../support/hints.ts';
import { writeFailure } from '../support/inspect-error.ts';
import { removeMessagesIfFull } from '../record/full-disk.ts';
import { openRecording, type Print, type Store } from './store.ts';
import type { ReadHistory } from '../record/annotations.ts';
import { HistoryMask } from '../record/history-mask.ts';
import { maskNodeFiles } from '../record/mask-files.ts';

/**
 * Creates a run's directory in `results`, and writes the plan to it. Each step of the run saves its files there, so
 * `labrys check` and `labrys report` can still process the history after any failure.
 *
 * @param began the time at which the test began, according to `performance.now()`
 */
export function folderStore(prepared: OpenTest, results: string, print: Print, began: number): Store {
  const { time } = prepared.environment;
  // Read the log limit now, so that an invalid value is rejected before the run's directory is created.
  logLimit();
  const { folder, plan: written } = writePlan(results, prepared.plan);
  let plan = written;
  const runLog = openRunLog(folder, time);
  const mask = new HistoryMask(plan.requires.expectedErrors);
  const simulated = prepared.runtime.traits.hasVirtualTime
    ? openSimulationRecorder(folder, time, mask)
    : undefined;
  const files = new ResultFiles(folder, print);
  // The nodes' files are masked exactly once, however the run ends.
  const unmasked = new DisposableStack();
  const maskFiles = (): void => unmasked.dispose();
  process.on('exit', maskFiles);
  unmasked.defer(() => {
    process.off('exit', maskFiles);
    for (const problem of maskNodeFiles(folder)) print(problem);
  });
  return {
    get plan() {
      return plan;
    },
    folder,
    logFolder: folder,
    log: runLog.log,
    record() {
      if (simulated) return { recorder: simulated, [Symbol.dispose]: () => simulated.close() };
      return openRecording(folder, plan, time);
    },
    history: () => (simulated?.flush() === false ? simulated.bytes() : folder),
    saveHistory: () => void simulated?.flush(),
    begin(version) {
      shiftTimes(folder, plan.nodes, time.restart?.() ?? 0);
      if (version !== undefined) plan = recordVersions(folder, plan, { system: version });
    },
    addVersions: (versions) => void (plan = recordVersions(folder, plan, versions)),
    keepResult: (result) => files.keep(plan, result, (performance.now() - began) / 1000),
    async finish(result, read) {
      try {
        shortenLogs(folder);
      } catch (error) {
        print(`The nodes’ logs could not be shortened: ${(error as Error).message}`);
      }
      maskFiles();
      await files.report(plan, result, read);
    },
    async [Symbol.asyncDispose]() {
      runLog[Symbol.dispose]();
      maskFiles();
    },
  };
}

/** Writes the files that record a verdict, both in the run's directory and in the trend file next to it. */
export class ResultFiles {
  readonly #folder: string;
  readonly #print: Print;
  #isInTrend = false;

  constructor(folder: string, print: Print) {
    this.#folder = folder;
    this.#print = print;
  }

  /**
   * Writes `result.json`, and adds the verdict to the trend file, which lists the verdicts of all runs. If the run's
   * violation has yet to be confirmed, the run is not added to that file, and no `junit.xml` is written.
   *
   * Throws an {@link EnvironmentError} if `result.json` cannot be written. If the verdict is a violation, the error is
   * printed instead, so that the violation is still reported and determines the exit code.
   */
  keep(plan: Plan, result: Result, tookSeconds?: number): void {
    const isViolation = result.verdict === 'violation';
    // If the disk is full, delete the log of messages between nodes, to make room for recording the violation.
    if (isViolation) removeMessagesIfFull(this.#folder);
    else writeResult(this.#folder, result);
    // A swarm adds a single record to the trend file (the list of past verdicts), so its individual
    // tests add none. The exception is a run that is being rechecked, which has no `tookSeconds`. The swarm's record
    // may refer to that run, so the record is updated.
    const isLeftToSwarm = tookSeconds !== undefined && isPartialResult(plan, result);
    if (!this.#isInTrend && !plan.unconfirmed && !isLeftToSwarm) this.#addToTrend(plan, result, tookSeconds);
    if (!isViolation) return;
    try {
      writeResult(this.#folder, result);
    } catch (error) {
      this.#print((error as Error).message);
    }
  }

  /** Adds the verdict to the trend file. Any error is printed, and does not affect the verdict. */
  #addToTrend(plan: Plan, result: Result, tookSeconds: number | undefined): void {
    this.#isInTrend = true;
    const results = dirname(this.#folder);
    // The summary reports of a nightly run do not show this violation yet. The nightly run will rewrite them, but it
    // could be killed before it does. Remove them now, so that no misleading report remains.
    const outdated =
      plan.night && tookSeconds !== undefined && result.verdict === 'violation'
        ? ['index.html', 'junit.xml']
        : [];
    const removeOutdated = (): void =>
      outdated.forEach((name) => rmSync(join(results, name), { force: true }));
    try {
      // Use the directory's name as the run's ID, because `labrys merge` may have renamed the directory.
      const line = { ...trendLine(plan, result), run: basename(this.#folder) };
      removeOutdated();
      recordVerdict(results, tookSeconds === undefined ? line : { ...line, tookSeconds });
      // Remove the reports again, because the nightly run may have rewritten them for another test in the meantime.
      removeOutdated();
    } catch (error) {
      this.#print(`${join(results, TREND)} cannot be written: ${writeFailure(error)}`);
    }
  }

  /** Writes the HTML report and `junit.xml`. Any error is printed, and does not affect the verdict. */
  async report(plan: Plan, result: Result, read: ReadHistory): Promise<void> {
    const folder = this.#folder;
    try {
      if (!plan.unconfirmed)
        await replaceFile(
          join(folder, 'junit.xml'),
          junitXml([caseOfRun({ plan: maskedPlan(plan), result }, folder)]),
        );
      // The code for reports is loaded only now, so that it does not delay the start of a test.
      await (await import('../report/report.ts')).renderRun(folder, read);
    } catch (error) {
      this.#print(`The report could not be written: ${(error as Error).message}`);
      this.#print(`The verdict is not affected. Try again with \`${command('report', folder)}\`.`);
    }
  }
}
