import { basename, dirname, join } from 'node:path';
import type { ReadHistory } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import { needFailingDisks } from '../fault.ts';
import { drive } from '../drive/drive.ts';
import { ClientError, LabrysError } from '../errors.ts';
import { firstError, writeFailure } from '../support/inspect-error.ts';
import { judge } from '../judge/judge.ts';
import { watchRun } from '../judge/watch-run.ts';
import type { CutShort } from '../judge/survey.ts';
import { recordVersion } from '../plan/files.ts';
import { SOCKETS } from '../in-tests/protocol.ts';
import type { Plan } from '../plan/plan.ts';
import { shortenLogs } from '../provision/log-limit.ts';
import { noJournal, openHealJournal } from '../record/heal-journal.ts';
import { followLogs } from '../record/log-times.ts';
import { openMessageLog } from '../record/message-log.ts';
import { memoryRecorder, openRecorder } from '../record/recorder.ts';
import type { Result } from '../record/result.ts';
import { shiftTimes } from '../record/shift-times.ts';
import { openRunLog, type Log } from '../record/run-log.ts';
import { caseOfRun, junitXml } from '../report/junit.ts';
import { recordVerdict, TREND, trendLine, type TrendLine } from '../report/trend/trend.ts';
import { replaceFile } from '../report/replace-file.ts';
import { renderRun } from '../report/report.ts';
import { updateOverview } from '../nightly/overview/overview.ts';
import type { Interrupts } from '../support/interrupt.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import type { KeepData } from '../cli/test-command.ts';
import type { ProgressView } from '../cli/progress-view.ts';
import { checkProgress } from './check-progress.ts';
import { checkLogs, needsLogs } from './check-logs.ts';
import { errorMessage } from './error-message.ts';
import { differenceOnRepeating } from './simulate.ts';
import { ClusterTeardown } from './cluster-teardown.ts';
import { UnawaitedErrors } from './unawaited-errors.ts';
import { command } from '../support/hints.ts';

/** The time that the last output of killed nodes gets to arrive from other machines. */
const LAST_OUTPUT_MS = 1000;

export interface TestRun {
  readonly plan: Plan;
  readonly folder: string;
  readonly result: Result;
  readonly interrupted: boolean;
}

/**
 * Run a test and check it: provision, generate load with faults, check, report. Each step reads only the
 * files of earlier ones, so that after any failure the history can still be checked and reported:
 * `labrys check`, `labrys report`. The run's folder and plan must exist.
 */
export async function runTest(
  prepared: PreparedTest,
  folder: string,
  view: ProgressView,
  interrupts: Interrupts,
  keepData: KeepData = 'violation',
): Promise<TestRun> {
  const { workload, workloadFile: file, environment } = prepared;
  let { plan } = prepared;
  using runLog = openRunLog(folder, environment.time);
  const { log } = runLog;
  // The cluster remains until the verdict tells whether to keep the nodes' data.
  await using teardown = new ClusterTeardown(log, view);
  let cutShort: CutShort | undefined;
  try {
    await runCluster(prepared, folder, log, view, interrupts, teardown, (version) => {
      shiftTimes(folder, plan.nodes, environment.time.restart?.() ?? 0);
      if (version !== undefined) plan = recordVersion(folder, plan, version);
    });
  } catch (thrown) {
    const error = firstError(thrown);
    if (!(error instanceof LabrysError) && !interrupts.abandon.aborted) throw error;
    cutShort = interrupts.stop.aborted
      ? { why: 'interrupted', message: 'it was interrupted' }
      : { why: 'failed', message: errorMessage(error as LabrysError) };
    log({ message: 'could not run', error: cutShort.message });
    if (thrown instanceof SuppressedError)
      log({ message: 'clean-up failed', reason: (thrown.error as Error).message });
  }
  const stopped = teardown.killNodes();
  let result;
  let read: ReadHistory | undefined;
  {
    using _ = checkProgress((line) => view.print(line), plan.check.seconds);
    result = await judge(folder, {
      workload,
      file,
      plan,
      signal: interrupts.abandon,
      onHistory: (history) => (read = history),
      ...(cutShort && { cutShort }),
    });
  }
  // At once, so that nothing that happens now can lose it.
  record(folder, { plan, result, tookSeconds: performance.now() / 1000 }, view);
  await stopped;
  const isDataWanted = keepData === 'always' || (keepData === 'violation' && result.verdict === 'violation');
  if (isDataWanted && !interrupts.abandon.aborted)
    await teardown.keepData(() => environment.saveData?.(folder));
  await teardown.takeDown();
  try {
    shortenLogs(folder);
  } catch (error) {
    view.print(`The nodes’ logs could not be shortened: ${(error as Error).message}`);
  }
  await writeReport(folder, { plan, result, read }, view);
  view.clear();
  return { plan, folder, result, interrupted: interrupts.stop.aborted };
}

/**
 * Provision the cluster and run the plan. The history is on disk when this returns or throws, and the
 * cluster, if it started, is still up.
 */
async function runCluster(
  prepared: PreparedTest,
  folder: string,
  log: Log,
  view: ProgressView,
  interrupts: Interrupts,
  teardown: ClusterTeardown,
  onReady: (version: string | undefined) => void,
): Promise<void> {
  const { plan, system, workload, faults, settings, environment } = prepared;
  const simulated = plan.runtime === 'sim';
  const memory = simulated ? memoryRecorder(environment.time) : undefined;
  const logAndPrint: Log = (line) => {
    log(line);
    if (typeof line['progress'] === 'string') view.print(line['progress']);
  };
  const recorder = memory ?? openRecorder(folder, environment.time);
  const violation = new AbortController();
  // The simulation delivers such errors to its nodes.
  const unawaited = simulated ? undefined : new UnawaitedErrors();
  const ended = new AbortController();
  const stopOnViolation = async (): Promise<void> => {
    try {
      const explanation = await watchRun({ ...prepared, folder, text: memory?.text }, ended.signal);
      log({ message: 'violation', explanation });
      view.print(`Violation: ${escapeControls(explanation)} Healing faults and checking the history.`);
      violation.abort(new Error('a violation was found'));
    } catch (error) {
      if (!ended.signal.aborted)
        log({ message: 'the checks during the run failed', reason: (error as Error).message });
    }
  };
  // The simulation records messages and output itself.
  using messageLog = simulated ? undefined : openMessageLog(folder);
  using _logs = simulated ? undefined : followLogs(folder, plan.nodes, environment.time);
  using journal = simulated ? { ...noJournal, [Symbol.dispose]: () => {} } : openHealJournal(folder);
  try {
    await environment.run(async () => {
      const cluster = await environment.runtime.provision(
        {
          run: plan.run,
          folder,
          nodes: plan.nodes,
          ports: system.ports,
          failingDisks: needFailingDisks(faults.values()),
          recipe: (self, members) => system.recipe(self, members, settings),
          log: logAndPrint,
        },
        interrupts.abandon,
      );
      teardown.cluster = cluster;
      const signal = AbortSignal.any([
        interrupts.stop,
        violation.signal,
        ...(unawaited ? [unawaited.signal] : []),
      ]);
      signal.addEventListener('abort', () => environment.trace?.end());
      const sockets = process.env[SOCKETS];
      if (plan.stopOnViolation) void stopOnViolation();
      try {
        const { failure } = await drive({
          plan,
          system: environment.system ?? system,
          settings,
          workload,
          faults: [...faults.values()],
          cluster,
          time: environment.time,
          recorder,
          ...(messageLog && { messageLog }),
          journal,
          log: logAndPrint,
          signal,
          ...(sockets !== undefined && {
            beforeLoad: () =>
              environment.outside(async () => {
                environment.trace?.end();
                const { serveCluster } = await import('../in-tests/serve-cluster.ts');
                return serveCluster(sockets, cluster, simulated ? [] : Object.keys(system.ports), signal);
              }),
          }),
          onReady,
          onProgress: (now) => view.update(now),
        });
        const mistake = failure instanceof ClientError ? failure : unawaited?.mistake;
        if (mistake !== undefined)
          recorder.mark('failed', errorMessage(mistake), { details: { faultyClient: true } });
        else if (failure !== undefined) recorder.mark('failed', errorMessage(failure));
        else if (interrupts.stop.aborted) recorder.mark('interrupted', 'it was interrupted');
        else if (violation.signal.aborted) recorder.mark('interrupted', 'it was stopped at a violation');
      } finally {
        ended.abort();
        // In the simulation, the nodes' logs are written when they end.
        if (simulated) await teardown.takeDown();
      }
    });
    if (!simulated && needsLogs(prepared)) {
      await teardown.killNodes();
      await environment.time.sleep(LAST_OUTPUT_MS);
    }
    await checkLogs(prepared, folder, recorder);
    const difference = interrupts.stop.aborted ? undefined : await differenceOnRepeating(prepared);
    if (difference !== undefined) recorder.mark('unrepeatable', difference);
  } catch (error) {
    // Simulated clients that crash end the simulation itself.
    if (!(error instanceof ClientError)) throw error;
    recorder.mark('failed', errorMessage(error), { details: { faultyClient: true } });
  } finally {
    recorder.close();
    memory?.save(folder);
  }
}

/**
 * Set by `labrys nightly`, which writes the overview itself: {@link Plan.night} as JSON, or empty if the run is only a
 * repetition.
 */
export const NIGHT_VARIABLE = 'LABRYS_NIGHT';

interface Judged {
  readonly plan: Plan;
  readonly result: Result;
}

/** Add the verdict to the trend. An error is reported and does not affect the verdict, which is on disk already. */
export function record(
  folder: string,
  { plan, result, ...more }: Judged & Pick<TrendLine, 'tookSeconds'>,
  view: Pick<ProgressView, 'print'>,
): void {
  const results = dirname(folder);
  try {
    // `labrys merge` may have renamed the folder.
    recordVerdict(results, { ...trendLine(plan, result), ...more, run: basename(folder) });
  } catch (error) {
    view.print(`${join(results, TREND)} cannot be written: ${writeFailure(error)}`);
  }
}

/** Write the report and update the overview. Errors are reported, as those of {@link record}. */
export async function writeReport(
  folder: string,
  run: Judged & { readonly read?: ReadHistory | undefined },
  view: Pick<ProgressView, 'print'>,
): Promise<void> {
  try {
    await replaceFile(join(folder, 'junit.xml'), junitXml([caseOfRun(run, folder)]));
    await renderRun(folder, run.read);
    if (process.env[NIGHT_VARIABLE] === undefined)
      await updateOverview(dirname(folder), (line) => view.print(line));
  } catch (error) {
    view.print(`The report could not be written: ${(error as Error).message}`);
    view.print(`The verdict is not affected. Try again with \`${command('report', folder)}\`.`);
  }
}
