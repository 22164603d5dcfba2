import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readJsonl } from 'knossos-js';
import { parseJson } from 'knossos-js/results';
import { piecesOf } from 'knossos-js/cli';
import { otherServicesIn } from '../record/log-times.ts';
import { readPlan, readValid } from '../record/plan-file.ts';
import type { Plan } from '../record/plan.ts';
import { Result } from '../record/result.ts';
import { readStatusLog } from '../record/status-log.ts';
import { parse } from '../support/schema.ts';
import type { TracedMessage } from './nodes/message-trace.ts';
import { readTrace } from './nodes/read-messages.ts';
import { statusStates, type StateInterval } from './nodes/states.ts';
import { readNodeLogs, type LogEntry } from './nodes/logs.ts';
import { command } from '../support/hints.ts';
import { withKnownAnnotations, type Annotation } from '../record/annotations.ts';
import { scanHistory, type LongHistory, type RunHistory } from '../record/long/long-history.ts';
import type { Sample } from '../record/long/sample.ts';

/** The contents of a run's directory that the report needs. Everything except `plan` and `result` may be missing. */
export interface RunFiles {
  readonly plan: Plan;
  readonly result: Result;
  /** The history. If `long` is set, it is only a sample, and other operations must be read from the file. */
  readonly history?: Sample;
  readonly long?: LongHistory | undefined;
  readonly annotations: readonly Annotation[];
  /** The lines of the nodes' logs. */
  readonly logs?: readonly LogEntry[];
  /**
   * The log lines of the services that are not nodes. They are read only if the report lists the events that led up to
   * a violation.
   */
  readonly otherLogs?: readonly LogEntry[];
  readonly messages?: readonly TracedMessage[];
  readonly states?: readonly StateInterval[];
  /**
   * The file that was checked, if the history comes from another tool. In that case, `plan` contains only the
   * information that this file provides.
   */
  readonly file?: { readonly path: string; readonly format: string };
  /** A sentence that says how long the test has had this result, based on its earlier runs. */
  readonly since?: string;
  /**
   * Facts that help to trace a violation to its cause, such as the last run that passed. They may link to the reports
   * of other runs.
   */
  readonly origin?: readonly { readonly label: string; readonly text: string; readonly href?: string }[];
  /**
   * The maximum size of the page in bytes. The timeline uses whatever space remains after the other sections. The
   * default is 8 MB.
   */
  readonly pageBytes?: number;
  /** The reason why the history is missing or incomplete. */
  readonly historyProblem?: string;
}

/**
 * Reads a run's directory. The promise rejects only if `plan.json` or `result.json` is missing or invalid. A caller
 * that already has the history can pass it in to avoid reading it again, and one that cannot use a sample of a long
 * history passes `whole`.
 */
export async function readRun(folder: string, read?: RunHistory | 'whole'): Promise<RunFiles> {
  const { plan, result } = await readVerdict(folder);
  const path = join(folder, 'history.jsonl');
  if (!existsSync(path)) return { plan, result, annotations: [], historyProblem: 'This run has no history.' };
  try {
    const { history, annotations, torn, long }: RunHistory =
      read === 'whole' ? readWhole(path) : (read ?? (await readRecorded(folder, plan, result)));
    const historyProblem = torn && `The history’s last line, ${torn.line}, is incomplete and was ignored.`;
    const logs = await readNodeLogs(folder, plan.nodes, { plan, annotations });
    const { messages, states } = readTrace(folder);
    return {
      plan,
      result,
      history,
      ...(long && { long }),
      annotations,
      logs,
      ...(result.counterexample?.leadUp && {
        otherLogs: await readNodeLogs(folder, otherServicesIn(folder, plan.nodes), { plan, annotations }),
      }),
      messages,
      states: states.length > 0 ? states : statusStates(readStatusLog(folder), annotations),
      ...(historyProblem !== undefined && { historyProblem }),
    };
  } catch (error) {
    return {
      plan,
      result,
      annotations: [],
      historyProblem: `The history cannot be read: ${(error as Error).message}`,
    };
  }
}

const readWhole = (path: string): RunHistory =>
  withKnownAnnotations(readJsonl(piecesOf(path), 'history.jsonl'));

/** Reads the history of a run that has a result. If it was checked in parts, only a sample is held in memory. */
export async function readRecorded(
  folder: string,
  { deadlineMs }: Plan,
  { metrics }: Result,
): Promise<RunHistory> {
  const path = join(folder, 'history.jsonl');
  if (!existsSync(path)) return withKnownAnnotations(readJsonl(''));
  return metrics.parts ? await scanHistory(path, { deadlineMs }) : readWhole(path);
}

/** Reads `plan.json` and `result.json`. Rejects with a {@link UsageError} if either file is missing or invalid. */
export async function readVerdict(folder: string): Promise<Pick<RunFiles, 'plan' | 'result'>> {
  return {
    plan: readPlan(folder),
    result: readValid(folder, 'result.json', {
      parse: (text) => parse(Result, parseJson(text)),
      hint: `Regenerate it with \`${command('check', folder)}\`.`,
    }),
  };
}
